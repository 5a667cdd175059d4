package wholeserver

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/cryptotest"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/certs/authority"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/peer"
	"github.com/openvstorage/arakoon-go/realnet/server"
	"github.com/openvstorage/arakoon-go/realnet/wire"
	"github.com/openvstorage/arakoon-go/sim/simtest"
	"github.com/openvstorage/arakoon-go/sim/simtest/etcdsim"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/host"
)

const (
	leasePeriod = time.Second
	// faultTime is how long the workload runs under faults, and calmTime how long it runs once the
	// cluster has recovered.
	faultTime = 20 * time.Second
	calmTime  = 4 * time.Second
	// notificationTime is the time within which a waiting client must learn of a change if there are no faults.
	notificationTime = 400 * time.Millisecond
	progressPeriod   = leasePeriod / 2
	// recoveryTime is the time that the cluster and its clients have to recover once the faults have stopped.
	recoveryTime = time.Minute
)

// The users of the cluster.
const (
	admin = "root"
	app   = "app"   // may write the keys under appPrefix
	guest = "guest" // may at times read the keys under dataPrefix
	// plaintextNode also accepts clients without TLS. Only those can use a token on the native port.
	plaintextNode = "n1"
	// loggedIn stands for a client without a certificate, whose calls carry the token of the user app.
	loggedIn = "logged in"
)

func TestServer(t *testing.T) {
	cfg, program := newTest(t)
	cfg.Seeds = 12
	if testing.Short() {
		cfg.Seeds = 1
	}
	simtest.Run(t, cfg, program)
}

func TestServer_ANodeWithUnreadableFilesRejoinsOnceAMajorityRuns(t *testing.T) {
	cfg, _ := newTest(t)
	cfg.Seeds = 1
	cfg.Without = simtest.AllFaults
	simtest.Run(t, cfg, func(t *testing.T, c *simtest.Cluster) {
		w := &world{t: t, c: c, host: (*host.Cluster)(c)}
		cryptotest.SetGlobalRandom(t, c.Seed())
		w.eventually("the cluster has not started", w.host.Unsettled)
		followers := slices.DeleteFunc(c.Nodes(), func(name string) bool { return name == c.Master() })
		require.True(t, w.host.DamageFiles(followers[0]))
		c.Kill(10*leasePeriod, followers[1]) // for longer than the first node waits before it exits
		w.eventually("the node has not rejoined", w.host.Unsettled)
		require.Positive(t, w.host.AsideFiles(followers[0]))
	})
}

// newTest returns the configuration and the program of the simulation.
func newTest(t *testing.T) (simtest.Config, func(*testing.T, *simtest.Cluster)) {
	ca := newAuthority(t)
	sites := new(rareSites)
	t.Cleanup(func() { sites.report(t) })
	configure := func(cfg *server.Config) {
		etcdsim.EnablePort(cfg)
		paths := certs.Paths{CA: ca.CAPath(), Cert: ca.CertPath(cfg.Name), Key: ca.KeyPath(cfg.Name)}
		cfg.TLS = server.TLS{Paths: paths, Service: true, ValidateService: true, Optional: cfg.Name == plaintextNode}
		cfg.InitialAdmin = admin
		// These times are shorter than their defaults, so that they pass within one seed.
		cfg.EtcdProgress = progressPeriod
		cfg.Limits.ClientStallMS = 3000
		cfg.HistoryAge = faultTime / 2
		cfg.DiskTimeout = 3 * leasePeriod
		shrinkLimits(cfg)
		sites.enable(cfg)
	}
	cfg := simtest.Config{Lease: leasePeriod, Linearizable: true, Configure: configure, Functions: functions,
		Timeout: 10 * time.Minute}
	tally := &errorTally{counts: map[string]int{}}
	t.Cleanup(func() { tally.check(t) })
	entries := &entryTally{counts: map[string]int{}}
	t.Cleanup(func() { entries.check(t) })
	return cfg, func(t *testing.T, c *simtest.Cluster) {
		cryptotest.SetGlobalRandom(t, c.Seed())
		w := &world{t: t, c: c, host: (*host.Cluster)(c), ca: ca, errors: tally, entries: entries}
		sites.begin(w)
		w.run()
	}
}

// shrinkLimits makes some settings so small that the workload reaches them. The value 0 selects the default.
func shrinkLimits(cfg *server.Config) {
	oneOf := func(values ...int) int {
		var random [1]byte
		cfg.Environment.Rand(random[:])
		return values[int(random[0])%len(values)]
	}
	l := &cfg.Limits
	l.ChangeFeedBytes = oneOf(0, 4<<10, 64<<10)
	l.ConnRequests = oneOf(0, 1, 3)
	l.ConnBytes = oneOf(0, 0, 1<<10)
	l.MailboxCalls = oneOf(0, 0, 0, 2)
}

// newAuthority issues the certificates of the nodes and the users. It runs in a bubble, because the
// certificates must be valid in virtual time.
func newAuthority(t *testing.T) (ca *authority.Authority) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		cryptotest.SetGlobalRandom(t, 1)
		var err error
		ca, err = authority.Create(dir, time.Now().AddDate(1, 0, 0))
		require.NoError(t, err)
		for _, name := range []string{"n0", "n1", "n2"} {
			require.NoError(t, ca.Issue(authority.Subject{Name: name, Node: true}))
		}
		for _, name := range []string{admin, app, guest} {
			require.NoError(t, ca.Issue(authority.Subject{Name: name}))
		}
	})
	return ca
}

// world holds the state of one seed.
type world struct {
	t    *testing.T
	c    *simtest.Cluster
	host *host.Cluster
	ca   *authority.Authority

	errors  *errorTally
	entries *entryTally

	nodes peer.Nodes
	// clusterID and members hold the IDs that the etcd API reported before the workload.
	clusterID uint64
	members   map[uint64]string

	// working ends when the writers must stop, and watching when the watchers must.
	working, watching context.Context
	workers, watchers sync.WaitGroup
	actors            []*actor
	faulty            atomic.Bool  // true while the actors may disturb the cluster
	recovering        atomic.Bool  // true during awaitActors
	calmSince         atomic.Int64 // time from which every call must get a response, or 0 before then
	calmMaster        string       // the master from that time on

	// The actors share these values through their responses.
	revision  atomic.Int64           // highest revision of the etcd key space
	lease     atomic.Int64           // latest lease of a lease holder of the user app
	token     atomic.Pointer[string] // token of the latest login
	passwords sync.Map               // passwords by their hashes

	mu        sync.Mutex
	exchanges []*exchange
	// checks compare the observations of the actors with the log, once all actors have stopped.
	checks []func(*verifier)
}

func (w *world) isCalm() bool { return w.calmSince.Load() != 0 }

// lastMaster returns the name of the master once the cluster has recovered, and "" before then.
func (w *world) lastMaster() string {
	if !w.isCalm() {
		return ""
	}
	return w.calmMaster
}

func (w *world) addCheck(check func(*verifier)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.checks = append(w.checks, check)
}

func (w *world) run() {
	var idle map[string]int
	var held []string
	w.nodes = w.host.Peers()
	w.c.Setup(func() {
		w.addUsers()
		w.addBulk()
		held = w.heldResources()
		idle = w.serverGoroutines()
	})

	var stopWorkers, stopWatchers context.CancelFunc
	w.working, stopWorkers = context.WithCancel(w.t.Context())
	w.watching, stopWatchers = context.WithCancel(w.t.Context())
	defer w.watchers.Wait()
	defer stopWatchers()
	defer w.workers.Wait()
	defer stopWorkers()
	w.faulty.Store(true)
	w.startLogin()
	w.startKeyWorkload()
	w.startPipelines()
	w.startWatches()
	w.startLeases()
	w.startLocks()
	w.startRoles()
	w.startIntruder()
	w.startInvalidUpdates()
	w.startPatientWriter()
	w.startLoyalClient()
	w.startTokenWatcher()
	w.startOperator()
	time.Sleep(faultTime)

	w.faulty.Store(false)
	w.c.Heal()
	w.eventually("the cluster has not recovered", w.host.Unsettled)
	w.checkEveryNodeServes()
	w.awaitActors()
	w.calmMaster = w.c.Master()
	w.calmSince.Store(w.host.Now())
	time.Sleep(calmTime)
	stopWorkers()
	w.workers.Wait()

	w.writeVolleys()
	w.eventually("leases have not expired", w.remainingLeases)
	stopWatchers()
	w.watchers.Wait()
	for _, a := range w.actors {
		a.close()
	}
	w.host.Locked(w.verify)
	w.checkLeaks(idle, held)
	w.checkRestartedFollowerForwards()
}

// eventually fails the test unless problem returns "" within recoveryTime.
func (w *world) eventually(what string, problem func() string) {
	began := time.Now()
	for pause := leasePeriod / 10; problem() != ""; pause += pause / 2 {
		if time.Since(began) > recoveryTime {
			w.t.Fatalf("progress: %s %v after the last fault: %s", what, time.Since(began).Round(time.Second), problem())
		}
		time.Sleep(pause)
	}
}

func (w *world) addUsers() {
	a := w.newActor("setup")
	defer a.close()
	ctx := w.t.Context()
	root := a.native(admin)
	w.eventually("the first user was not added", func() string { return errorText(root.Admin().AddUser(ctx, app)) })
	require.NoError(w.t, root.Admin().AddUser(ctx, guest))
	require.NoError(w.t,
		root.Admin().GrantRole(ctx, app, clusterinfo.Grant{Role: clusterinfo.RoleWrite, Prefix: appPrefix}))
	require.NoError(w.t, w.served(wire.OpEnableFeature, root.Admin().EnableFeature(ctx, command.FeatureRevisions)))
	// A node starts some of its goroutines only when it is first used.
	w.checkEveryNodeServes()

	list, err := a.etcd(admin).MemberList(ctx)
	require.NoError(w.t, err)
	w.clusterID = list.Header.ClusterId
	w.members = map[uint64]string{}
	for _, m := range list.Members {
		w.members[m.ID] = m.Name
	}
}

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

// checkEveryNodeServes requires that each node forwards an update, and then serves a linearizable
// read.
func (w *world) checkEveryNodeServes() {
	for _, n := range w.nodes {
		a := w.newActor("probe of " + n.Name)
		cli := a.etcd(app, onNode(n))
		w.eventually(n.Name+" serves no etcd client", func() string {
			return errorText(a.try(func(ctx context.Context) error {
				_, err := cli.Put(ctx, appPrefix+"probe", n.Name)
				if err == nil {
					_, err = cli.Get(ctx, appPrefix+"probe")
				}
				return err
			}))
		})
		a.close()
	}
}

// checkRestartedFollowerForwards requires that the first update of a restarted follower succeeds, although the master
// remembers the updates of its previous process. During the faults, a master rarely stays in office for that long,
// and an update may fail anyway.
func (w *world) checkRestartedFollowerForwards() {
	a := w.newActor("writer beside a restart")
	master := w.c.Master()
	follower := pick(a, slices.DeleteFunc(slices.Clone(w.nodes), func(n peer.Node) bool { return n.Name == master })...)
	put := func(when string) {
		defer a.close()
		cli := a.etcd(app, onNode(follower))
		err := a.try(func(ctx context.Context) error { return errorOf(cli.Put(ctx, appPrefix+"probe", a.value())) })
		if !w.isOverload(err) {
			require.NoError(w.t, err, "progress: %s forwards no update %s its restart", follower.Name, when)
		}
	}
	put("before")
	w.c.Kill(leasePeriod/10, follower.Name)
	w.eventually(follower.Name+" has not restarted", w.host.Unsettled)
	put("after")
}

// awaitActors waits until the latest calls of every actor have succeeded.
func (w *world) awaitActors() {
	w.host.ResetHalfOpen() // the first call on such a connection would fail even without a fault
	for _, a := range w.actors {
		a.successes.Store(0)
	}
	w.recovering.Store(true)
	defer w.recovering.Store(false)
	w.eventually("a client has not recovered", func() string {
		for _, a := range w.actors {
			if len(a.clients) > 0 && !a.mayFail && !a.hasRecovered() {
				return a.name + ": " + a.lastError()
			}
		}
		return ""
	})
}

// serverGoroutines counts the goroutines of the nodes by the function that they run.
func (w *world) serverGoroutines() map[string]int {
	time.Sleep(leasePeriod / 10) // for the connections that were just closed
	return w.host.Goroutines().ByOrigin("github.com/openvstorage/arakoon-go/realnet")
}

// checkLeaks requires that the nodes release all resources of clients, and return to the goroutines that they
// had before the workload.
func (w *world) checkLeaks(idle map[string]int, held []string) {
	w.eventually("resources have leaked", func() string {
		return strings.Join(slices.DeleteFunc(w.heldResources(), func(line string) bool {
			return slices.Contains(held, line)
		}), "")
	})
	w.eventually("goroutines have leaked", func() string {
		now := w.serverGoroutines()
		for _, function := range slices.Sorted(maps.Keys(now)) {
			if now[function] > idle[function] {
				return function
			}
		}
		return ""
	})
}

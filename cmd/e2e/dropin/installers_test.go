//go:build e2e

package dropin

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// An installer describes how a program sets up etcd, according to its source code of 2026. The test replays the
// flags, certificate names, member calls and user calls, and does not run the program itself.
//
// In the texts, {n} is the number of a member from 1, {ip} is its address, and {name} and {peer} are the fields
// of those names. {cluster} is the value of --initial-cluster, and {state} that of --initial-cluster-state.
type installer struct {
	name, peer string // the member's name and peer URL
	flags      string
	// serverCN and peerCN are the common names of the certificates. Without serverCN, both ports use the peer's
	// certificate. Without peerCN, there is no TLS.
	serverCN, peerCN string
	endpoint         string // of etcdctl, if it is not on loopback
	// join is the option of "etcdctl member add" with which the second and third member are added. If it is empty,
	// all members start together.
	join string
	// The function in the field then runs once three members serve.
	then func(*installation)
}

const (
	asVoter   = "--learner=false"
	asLearner = "--learner"

	securePeer = "https://{ip}:2380"
	secureURLs = `--name={name} --listen-peer-urls={peer} --initial-advertise-peer-urls={peer} --initial-cluster={cluster}
		--listen-client-urls=https://{ip}:2379,https://127.0.0.1:2379 --advertise-client-urls=https://{ip}:2379 `
	certificates = `--cert-file=server{n}.crt --key-file=server{n}.key --trusted-ca-file=ca.crt
		--peer-cert-file=peer{n}.crt --peer-key-file=peer{n}.key --peer-trusted-ca-file=ca.crt `
	mutualTLS = secureURLs + certificates + "--client-cert-auth --peer-client-cert-auth "

	kollaFlags = `--name={name} --listen-peer-urls={peer} --logger=zap --log-outputs=stderr,file{n}.log
		--listen-client-urls=http://{ip}:2379 --advertise-client-urls=http://{ip}:2379 `
	operatorHost = "s-{n}.s.default.svc.cluster.local"
)

var installers = map[string]installer{
	"kubeadm": {
		name: "h{n}", peer: securePeer, serverCN: "h{n}", peerCN: "h{n}", join: asLearner,
		flags: mutualTLS + `--initial-cluster-state={state} --listen-metrics-urls=http://127.0.0.1:2381
			--snapshot-count=10000 --feature-gates=InitialCorruptCheck=true --watch-progress-notify-interval=5s`,
	},
	"kubespray": {
		name: "etcd{n}", peer: securePeer, peerCN: "etcd-member-h{n}",
		flags: mutualTLS + `--initial-cluster-state={state} --initial-cluster-token=k8s_etcd --election-timeout=5000
			--heartbeat-interval=250 --metrics=basic --auto-compaction-retention=8 --snapshot-count=100000
			--quota-backend-bytes=2147483648 --max-request-bytes=1572864`,
		then: func(in *installation) {
			in.etcdctl(1, "endpoint --cluster status")
			in.etcdctl(1, "endpoint --cluster health")
			in.etcdctl(1, "snapshot save snapshot.db")
			in.add(4, asVoter)
			in.requireServing(4)
		},
	},
	"autobase": {
		name: "h{n}", peer: securePeer, peerCN: "etcd",
		flags: secureURLs + certificates + `--client-cert-auth --initial-cluster-token=etcd-pg --election-timeout=5000
			--heartbeat-interval=1000 --initial-election-tick-advance=false --auto-compaction-retention=1
			--tls-min-version=TLS1.2`,
	},
	"tutorial": {
		name: "h{n}", peer: securePeer, peerCN: "kubernetes", endpoint: "https://{ip}:2379",
		flags: mutualTLS + "--listen-client-urls=https://{ip}:2379,http://127.0.0.1:2379",
	},
	// k0s also looks for etcd's database file, which is not replayed.
	"k0s": {
		name: "h{n}", peer: securePeer, serverCN: "etcd-server", peerCN: "{ip}", join: asVoter,
		flags: mutualTLS + `--initial-cluster-state={state} --tls-min-version=TLS1.2 --enable-pprof=false
			--listen-client-urls=https://127.0.0.1:2379 --advertise-client-urls=https://127.0.0.1:2379
			--auth-token=jwt,pub-key=jwt.pub,priv-key=jwt.key,sign-method=RS512,ttl=10m`,
	},
	"talos": {
		name: "h{n}", peer: securePeer, serverCN: "h{n}", peerCN: "h{n}", join: asLearner,
		flags: mutualTLS + `--initial-cluster-state={state} --auto-tls=false --peer-auto-tls=false
			--listen-peer-urls=https://[::]:2380 --listen-client-urls=https://[::]:2379
			--listen-client-http-urls=https://[::]:2383 --tls-min-version=TLS1.3
			--feature-gates=InitialCorruptCheck=true,CompactHashCheck=true`,
		then: func(in *installation) { // a machine is reset, and joins again under its name
			old := in.memberID(3)
			in.etcdctl(1, "member remove "+old)
			in.processes[3].Kill()
			require.NoError(in.t, os.RemoveAll(filepath.Join(in.dir, "data3")))
			in.add(3, asLearner)
			in.requireServing(3)
			require.NotEqual(in.t, old, in.memberID(3))
		},
	},
	"etcd-operator": {
		name: "s-{n}", peer: "http://" + operatorHost + ":2380", join: asLearner,
		flags: `--name={name} --listen-peer-urls=http://0.0.0.0:2380 --listen-client-urls=http://0.0.0.0:2379
			--initial-advertise-peer-urls={peer} --advertise-client-urls=http://` + operatorHost + `:2379
			--initial-cluster={cluster} --initial-cluster-state={state}`,
	},
	"kolla": {
		name: "h{n}", peer: "http://{ip}:2380", endpoint: "http://{ip}:2379",
		flags: kollaFlags + "--initial-advertise-peer-urls={peer} --initial-cluster={cluster} --initial-cluster-token=t",
		then: func(in *installation) { // the members are restarted without the initial flags
			in.flags = kollaFlags
			for n := 1; n <= 3; n++ {
				in.processes[n].Kill()
			}
			in.startTogether()
			in.requireServing(3)
		},
	},
	"pigsty": {
		name: "etcd-{n}", peer: securePeer, peerCN: "etcd-{n}", flags: "--config-file=etcd{n}.yml",
		then: func(in *installation) { // authentication is enabled, and each PostgreSQL cluster gets a user for Patroni
			in.etcdctl(1, "user add root:secret")
			in.etcdctl(1, "auth enable") // etcdctl creates and grants the role root when the first attempt fails
			_, err := in.tryEtcdctl(2, "put key value")
			require.ErrorContains(in.t, err, "user name is empty")

			in.login = "--user root:secret"
			require.Contains(in.t, in.etcdctl(2, "auth status"), "Authentication Status: true")
			in.etcdctl(2, "role add pg-meta")
			in.etcdctl(2, "role grant-permission pg-meta --prefix readwrite /pg/pg-meta/")
			in.etcdctl(2, "user add pg-meta:patroni")
			in.etcdctl(2, "user grant-role pg-meta pg-meta")
			in.requireServing(3)

			in.login = "--user pg-meta:patroni"
			in.etcdctl(3, "put /pg/pg-meta/leader pg-meta-1")
			_, err = in.tryEtcdctl(3, "get /pg/pg-test/leader")
			require.ErrorContains(in.t, err, "permission denied")
			in.login = "--user root:secret"
		},
	},
}

const pigstyFile = `name: {name}
data-dir: data{n}
listen-peer-urls: {peer}
initial-advertise-peer-urls: {peer}
listen-client-urls: https://{ip}:2379,https://127.0.0.1:2379
advertise-client-urls: https://{ip}:2379
initial-cluster: {cluster}
auto-compaction-mode: periodic
auto-compaction-retention: 24h
client-transport-security: {cert-file: server{n}.crt, key-file: server{n}.key, trusted-ca-file: ca.crt}
peer-transport-security: {cert-file: peer{n}.crt, key-file: peer{n}.key, trusted-ca-file: ca.crt}
`

// With the variable etcdcluster.ControlEnv, the test runs the real etcd.
func TestInstallersSetUpThreeMembers(t *testing.T) {
	server, etcdctl, inside := etcdcluster.UnderTest(t)
	if !inside {
		return
	}
	var etcHosts string
	for n := 1; n <= 4; n++ {
		etcHosts += fmt.Sprintf("192.0.2.%d h%[1]d s-%[1]d.s.default.svc.cluster.local\n", n)
	}
	hosts := harness.NewHosts(t, 4, etcHosts)
	for name, program := range installers {
		t.Run(name, func(t *testing.T) {
			in := &installation{installer: program, t: t, dir: harness.Dir(t), hosts: hosts, server: server,
				client: etcdctl, processes: map[int]*harness.Process{}}
			in.createKeys()
			if in.join == "" {
				in.startTogether()
			} else {
				in.start(1, 1, "new")
				in.add(2, in.join)
				in.add(3, in.join)
			}
			in.requireServing(3)
			if in.then != nil {
				in.then(in)
			}
			in.processes[1].Kill() // the others must really vote
			in.etcdctl(2, "put key value")
		})
	}
}

// An installation is one replay of an installer. Members are numbered from 1.
type installation struct {
	installer
	t              *testing.T
	dir            string // working directory of all programs
	hosts          []harness.Host
	server, client string
	login          string // flags with which etcdctl logs in
	processes      map[int]*harness.Process
}

func (in *installation) expand(n int, text string) string {
	text = strings.NewReplacer("{name}", in.name, "{peer}", in.peer).Replace(text)
	return strings.NewReplacer("{n}", fmt.Sprint(n), "{ip}", in.hosts[n-1].IP).Replace(text)
}

func (in *installation) createKeys() {
	if in.peerCN == "" {
		return
	}
	keep := func(stem, name string) {
		for _, suffix := range []string{".crt", ".key"} {
			require.NoError(in.t, os.Symlink(stem+suffix, filepath.Join(in.dir, name+suffix)))
		}
	}
	ca := certificate(in.t, "", "ca", "")
	keep(ca, "ca")
	keep(certificate(in.t, ca, "client", bothUsages), "client")
	for n := 1; n <= len(in.hosts); n++ {
		addresses := in.expand(n, "DNS:localhost,IP:127.0.0.1,IP:{ip}")
		stem := harness.Certificate(in.t, ca, in.expand(n, in.peerCN), bothUsages, addresses)
		keep(stem, fmt.Sprint("peer", n))
		if in.serverCN != "" {
			stem = harness.Certificate(in.t, ca, in.expand(n, in.serverCN), bothUsages, addresses)
		}
		keep(stem, fmt.Sprint("server", n))
	}
	if strings.Contains(in.flags, "jwt") {
		_, err := harness.Output(in.dir, "sh", "-c", "openssl genrsa 2048 | tee jwt.key | openssl rsa -pubout > jwt.pub")
		require.NoError(in.t, err)
	}
}

// start starts member n, with the first size members in --initial-cluster.
func (in *installation) start(n, size int, state string) {
	var members []string
	for k := 1; k <= size; k++ {
		members = append(members, in.expand(k, "{name}={peer}"))
	}
	initial := strings.NewReplacer("{cluster}", strings.Join(members, ","), "{state}", state)
	file := filepath.Join(in.dir, in.expand(n, "etcd{n}.yml"))
	require.NoError(in.t, os.WriteFile(file, []byte(initial.Replace(in.expand(n, pigstyFile))), 0o600))
	flags := strings.Fields(initial.Replace(in.expand(n, in.flags+" --data-dir=data{n}")))
	log := filepath.Join(in.dir, fmt.Sprint("member", n, ".log"))
	in.processes[n] = harness.StartProcess(in.t, in.hosts[n-1].Command(in.dir, in.server, flags...), log)
}

func (in *installation) startTogether() {
	for n := 1; n <= 3; n++ {
		in.start(n, 3, "new")
	}
}

// tryEtcdctl runs etcdctl on the host of member n.
func (in *installation) tryEtcdctl(n int, line string) (string, error) {
	endpoint := "http://127.0.0.1:2379"
	if in.peerCN != "" {
		endpoint = "https://127.0.0.1:2379"
		line += " --cacert ca.crt --cert client.crt --key client.key"
	}
	if in.endpoint != "" {
		endpoint = in.expand(n, in.endpoint)
	}
	return in.hosts[n-1].Run(in.dir, in.client, append(strings.Fields(line+" "+in.login), "--endpoints", endpoint)...)
}

// etcdctl is like tryEtcdctl, but repeats the command until it succeeds, as installers do.
func (in *installation) etcdctl(n int, line string) (out string) {
	in.t.Helper()
	require.NoError(in.t, in.processes[n].Poll(in.t.Context(), timeout, func() (err error) {
		out, err = in.tryEtcdctl(n, line)
		return err
	}))
	return out
}

// add adds and starts member n, through the previous member.
func (in *installation) add(n int, option string) {
	in.etcdctl(n-1, "put key value")
	out := in.etcdctl(n-1, in.expand(n, "member add {name} --peer-urls {peer} "+option))
	id := regexp.MustCompile(`Member +(\w+) added`).FindStringSubmatch(out)[1]
	for k := 1; k <= n; k++ {
		require.Regexp(in.t, `ETCD_INITIAL_CLUSTER=".*`+regexp.QuoteMeta(in.expand(k, "{name}={peer}")), out)
	}
	in.start(n, n, "existing")
	if option == asLearner {
		in.etcdctl(n-1, "member promote "+id)
	}
	in.requireServing(n)
	require.Equal(in.t, id, in.memberID(n))
}

func (in *installation) memberID(n int) string {
	line := regexp.MustCompile(`(\w+), started, ` + in.expand(n, "{name},"))
	return line.FindStringSubmatch(in.etcdctl(1, "member list"))[1]
}

// requireServing waits until the first size members are started voters, and accept updates.
func (in *installation) requireServing(size int) {
	in.t.Helper()
	for n := 1; n <= size; n++ {
		in.etcdctl(n, "put key value")
		require.NoError(in.t, harness.Poll(in.t.Context(), timeout, func() error {
			if status := in.etcdctl(n, "endpoint status -w fields"); !strings.Contains(status, `"IsLearner" : false`) {
				return errors.New(status)
			}
			return nil
		}))
	}
	list := in.etcdctl(1, "member list")
	require.Len(in.t, regexp.MustCompile(`(?m), started, .*, false$`).FindAllString(list, -1), size, list)
}

package members

import (
	"context"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/adminclient"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
	"github.com/openvstorage/arakoon-go/realnet/survey"
)

var (
	addB    = core.MemberRequest{Op: core.MemberOpAdd, Node: core.Member{Name: "b"}}
	alone   = led(voter("a"))
	joining = led(voter("a"), clusterinfo.Member{Name: "b", Joining: true})
	joined  = led(voter("a"), voter("b"))
)

func changer(nodes ...*fake) *Changer {
	return &Changer{File: fileOf(nodes...), MasterTimeout: nettest.Timeout, Progress: func(string) {}}
}

func prepared(t *testing.T, f *fake) *Changer {
	c := changer(f)
	require.NoError(t, c.Prepare(t.Context(), nil))
	return c
}

func copying(w http.ResponseWriter, _ *http.Request) {
	_, _ = io.WriteString(w, `{"waiting":"b: it copies"}`)
}

func TestAskBeforeRecovery_DoesNotMistakeAnOCamlNodeForALostOne(t *testing.T) {
	_, err := AskBeforeRecovery(t.Context(), fileOf(newFake(t, "a")), nil)
	require.ErrorIs(t, err, survey.ErrUndetermined)
}

func TestCheckJoinable_RefusesANodeWithAnotherFile(t *testing.T) {
	for want, file := range map[string]clusterinfo.NodeFile{
		`runs with datacentre = "west", but this configuration file specifies ""`: {Cluster: "5a0c91e7", Datacentre: "west"},
		"runs with witness = true":             {Cluster: "5a0c91e7", Witness: true},
		"runs with messaging_port = 7":         {Cluster: "5a0c91e7", MessagingPort: 7},
		"belongs to another cluster, 00000001": {Cluster: "00000001"},
	} {
		require.ErrorContains(t, checkJoinable(response{node: &config.Node{Name: "b"}, membership: &clusterinfo.Membership{File: file}}, &clusterinfo.Membership{Cluster: "5a0c91e7"}), want)
	}
}

func TestCheckKnowsVoter(t *testing.T) {
	learner := func(name string) clusterinfo.Member { return clusterinfo.Member{Name: name} }
	cluster := &clusterinfo.Membership{Members: []clusterinfo.Member{voter("v"), learner("l"), learner("new")}}
	for name, c := range map[string]struct {
		fileVoters []string
		logged     []clusterinfo.Member
		asLearner  bool
		refused    bool
	}{
		"a current file":                       {fileVoters: []string{"v"}, asLearner: true},
		"a node of the previous release":       {},
		"only former voters":                   {fileVoters: []string{"gone"}, refused: true},
		"only itself":                          {fileVoters: []string{"gone", "new"}, refused: true},
		"a voter in the log":                   {[]string{"gone"}, []clusterinfo.Member{voter("v")}, true, false},
		"a former voter that is now a learner": {fileVoters: []string{"l"}, asLearner: true},
		"a learner that knows no voter as one": {[]string{"gone"}, []clusterinfo.Member{learner("v")}, true, true},
		"a voter that the master calls":        {[]string{"gone"}, []clusterinfo.Member{learner("v")}, false, false},
	} {
		node := &clusterinfo.Membership{Members: c.logged, File: clusterinfo.NodeFile{Voters: c.fileVoters}}
		err := checkKnowsVoter(&config.Node{Name: "new", Learner: c.asLearner}, node, cluster)
		require.Equal(t, c.refused, err != nil, name)
	}
}

func TestSurvey_OnlyTheConfigurationFileChoosesBetweenTwoClusters(t *testing.T) {
	other := known(voter("b"))
	other.Cluster, other.Instance = "00000001", 99
	file := fileOf(newFake(t, "a", known(voter("a"))), newFake(t, "b", other))
	_, err := RunSurvey(t.Context(), file).Best()
	require.ErrorContains(t, err, "the nodes belong to two clusters")
	file.ClusterIncarnation = "5a0c91e7"
	best, err := RunSurvey(t.Context(), file).Best()
	require.NoError(t, err)
	require.Equal(t, "a", best.Source)
	file.ClusterIncarnation = "00000002"
	_, err = RunSurvey(t.Context(), file).Best()
	require.ErrorContains(t, err, "a: it has cluster_incarnation 5a0c91e7")
}

func TestSurvey_KeepsAnAddressThatWorks(t *testing.T) {
	file := fileOf(newFake(t, "a", known(clusterinfo.Member{Name: "a", Voter: true, IPs: []string{"127.0.0.1"}, ClientPort: 1})))
	s := RunSurvey(t.Context(), file)
	require.Equal(t, file, s.Config())
	require.Empty(t, s.Warnings())
}

func TestDo_MarksRetryOfPossiblyAcceptedRequest(t *testing.T) {
	var tries atomic.Int32
	f := newFake(t, "a", alone, alone, alone, joined).withAdminPort(t, func(w http.ResponseWriter, r *http.Request) {
		switch n := tries.Add(1); {
		case (r.FormValue("repeated") == "true") != (n > 2):
			http.Error(w, "repeated is wrong", http.StatusConflict)
		case n == 1:
			w.Header().Set(admin.ReasonHeader, core.ReasonNotMaster.String())
			http.Error(w, "in other words", http.StatusConflict)
		case n == 2:
			panic(http.ErrAbortHandler)
		case n < 5:
			copying(w, r)
		default:
			_, _ = io.WriteString(w, `{"ok":true}`)
		}
	})
	require.NoError(t, prepared(t, f).Do(t.Context(), addB))
	require.EqualValues(t, 5, tries.Load(), "done is what the master says")
}

func TestDo_ReportsStateAfterInterruption(t *testing.T) {
	c := prepared(t, newFake(t, "a", alone, joining).withAdminPort(t, copying))
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	c.Progress = func(string) { cancel() }
	require.Regexp(t, `not complete \(b: it copies\).*arakoon member remove b cancels the change`, c.Do(ctx, addB))
}

func TestDo_DoesNotRepeatCancelledChange(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), nettest.Timeout)
	defer cancel()
	require.ErrorContains(t, prepared(t, newFake(t, "a", alone, joining, alone).withAdminPort(t, copying)).Do(ctx, addB), "has cancelled the change")
}

func TestDo_UnreachableAdminPort(t *testing.T) {
	require.ErrorIs(t, prepared(t, newFake(t, "a", alone)).Do(t.Context(), addB), adminclient.ErrNoAdminPort)
	elected := joined
	elected.Serving = false
	c := prepared(t, newFake(t, "a", joining, joining, elected, joined))
	require.NoError(t, c.Do(t.Context(), addB))
	require.True(t, c.Members().Serving, "not done before the new voters have chosen something")
}

func TestFile_IsAValidServerConfiguration(t *testing.T) {
	path := filepath.Join(t.TempDir(), "f.ini")
	const rest = "client_port = 1\nmessaging_port = 2\nhome = /data\nlog_level = error\n"
	require.NoError(t, os.WriteFile(path, []byte("[global]\ncluster = gone\ncluster_id = ricky\nlease_period = 3\nmaster = gone\n"+
		"[gone]\nip = h0\netcd_port = 2379\n"+rest+"[a]\nlearner = true\nip = h1\n"+rest+"[copy]\nlearner = true\nip = h2\n"+rest), 0o600))
	old, _, err := config.LoadClient(path)
	require.NoError(t, err)
	ms := known(voter("a"), clusterinfo.Member{Name: "w", Witness: true}, clusterinfo.Member{Name: "l"})
	for i := range ms.Members {
		m := &ms.Members[i]
		m.IPs, m.ClientPort, m.MessagingPort = []string{"at-" + m.Name}, 3, 4
	}
	text, err := File(old, &ms)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	cfg, warnings, err := config.Load(path)
	require.NoError(t, err, text)
	require.Empty(t, warnings)
	require.Equal(t, []string{"a", "w", "l", "copy"}, cfg.Names())
	a := cfg.Node("a")
	require.Equal(t, []any{"5a0c91e7", 3 * time.Second, "at-a:3", "/data", false, true, true},
		[]any{cfg.ClusterIncarnation, cfg.LeasePeriod, addressText(a), a.Home, a.Learner, cfg.Node("w").Witness, cfg.Node("l").Learner})
	require.Equal(t, []int{0, 0, 2379}, []int{a.EtcdPort, cfg.Node("w").EtcdPort, cfg.Node("l").EtcdPort})
	require.Contains(t, text, "directories of l: check home")
}

func TestFile_WithoutATemplateHasTheClustersLeasePeriod(t *testing.T) {
	ms := known(voter("a"))
	ms.Health = &clusterinfo.Health{LeasePeriodMS: 750}
	text, err := File(&config.Config{ClusterID: "ricky"}, &ms)
	require.NoError(t, err)
	require.Contains(t, text, "lease_period_ms = 750\n")
}

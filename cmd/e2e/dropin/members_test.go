//go:build e2e

package dropin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

func TestMemberCallsHaveTheResultsAndErrorsOfEtcd(t *testing.T) {
	binaries := []string{etcdcluster.FromEnv(t, "TEST_ETCD", etcdcluster.Binary), harness.NamedEtcd(t, harness.Binary(t))}
	transcripts := make([]string, len(binaries))
	for i, name := range []string{"etcd", "arakoon"} {
		require.True(t, t.Run(name, func(t *testing.T) {
			r := &callRecorder{t: t, all: newMembers(t, 4, "http", "http"), ids: map[uint64]int{}}
			for _, m := range r.all {
				m.binary = binaries[i]
			}
			r.growAndShrink()
			transcripts[i] = r.transcript.String()
		}))
	}
	t.Log(transcripts[0])
	require.Equal(t, transcripts[0], transcripts[1])
}

// growAndShrink makes its calls through changing members, so that most reach a follower.
func (r *callRecorder) growAndShrink() {
	m0, m1, m2, m3 := r.all[0], r.all[1], r.all[2], r.all[3]
	const unknown, unused = 12345, "http://127.0.0.1:1"
	r.start(m0)
	m0.waitReady()
	first := r.list(m0)["m0"]
	r.remove(m0, first)
	r.add(m0, false, "127.0.0.1:2380")
	r.add(m0, false, "http://127.0.0.1")
	r.add(m0, false)
	r.add(m0, true, m0.peers)
	r.add(m0, false, m1.peers)
	r.start(m1, m0)
	r.list(m1)

	id := r.add(m1, true, unused)
	r.add(m0, true, m3.peers)
	r.add(m0, true, unused, "http://127.0.0.2:1") // etcd derives the ID from the URLs and the current second
	for _, m := range []*member{m0, m1} {
		r.promote(m, id, nil)
		r.promote(m, first, nil)
		r.promote(m, unknown, nil)
		r.remove(m, unknown)
		r.update(m, unknown, m3.peers)
		r.update(m, id, m0.peers)
		r.update(m, first, m0.peers)
		r.update(m, id, m2.peers)
	}
	r.start(m2, m0, m1)
	r.list(m0)
	r.promote(m1, id, rpctypes.ErrGRPCLearnerNotReady)
	r.promote(m0, id, nil)
	r.list(m2)

	added := r.post(m2, "add", fmt.Sprintf(`{"peerURLs": [%q]}`, m3.peers))
	r.post(m1, "add", fmt.Sprintf(`{"peerURLs": [%q], "isLearner": true}`, m2.peers))
	r.post(m0, "promote", fmt.Sprintf(`{"ID": "%d"}`, first))
	r.post(m0, "update", fmt.Sprintf(`{"ID": "%d", "peerURLs": [%q]}`, added, unused))
	r.post(m1, "remove", fmt.Sprintf(`{"ID": "%d"}`, added))
	r.post(m2, "remove", fmt.Sprintf(`{"ID": "%d"}`, added))

	// The removed member exits, also after a restart. Its name and URL then get a new ID.
	r.remove(m1, first)
	r.awaitExit(m0)
	m0.launch()
	r.awaitExit(m0)
	require.NoError(r.t, os.RemoveAll(m0.dir))
	m2.etcdctl("put", "key", "value") // etcd drops a change that it has forwarded to the removed leader
	r.add(m2, false, m0.peers)
	r.start(m0, m1, m2)
	r.list(m0)
}

// A callRecorder writes a transcript of member calls, in which nothing depends on ports or random IDs.
type callRecorder struct {
	t          *testing.T
	all        []*member
	ids        map[uint64]int // numbers the IDs in the order of their appearance
	transcript strings.Builder
}

// start starts a member that joins the others, and waits until they list it with its client URL.
func (r *callRecorder) start(m *member, others ...*member) {
	cluster := m.name + "=" + m.peers
	for _, other := range others {
		cluster += "," + other.name + "=" + other.peers
		m.set("INITIAL_CLUSTER_STATE=existing")
	}
	m.set("INITIAL_CLUSTER=" + cluster)
	start(m)
	for _, other := range append(others, m) {
		require.NoError(r.t, harness.Poll(r.t.Context(), timeout, func() error {
			list, err := clusterClient(other).MemberList(r.t.Context(), &pb.MemberListRequest{})
			if errors.Is(err, rpctypes.ErrGRPCNotSupportedForLearner) {
				return nil
			}
			if err != nil || strings.Count(list.String(), "clientURLs") != len(others)+1 {
				return fmt.Errorf("%v: %w", list, err)
			}
			return nil
		}))
	}
}

func (r *callRecorder) awaitExit(m *member) {
	select {
	case <-m.process.Exited():
	case <-time.After(timeout):
	}
	require.Error(r.t, m.process.Running())
	require.Contains(r.t, m.log(), "the member has been permanently removed from the cluster")
}

func clusterClient(m *member) pb.ClusterClient {
	conn, err := grpc.NewClient(strings.TrimPrefix(m.clients, "http://"),
		grpc.WithNoProxy(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(m.t, err)
	m.t.Cleanup(func() { _ = conn.Close() })
	return pb.NewClusterClient(conn)
}

func (r *callRecorder) describe(members ...*pb.Member) (text string) {
	members = slices.DeleteFunc(slices.Clone(members), func(m *pb.Member) bool { return m == nil })
	var lines []string
	for _, m := range members {
		r.ids[m.ID] = cmp.Or(r.ids[m.ID], len(r.ids)+1)
		lines = append(lines, fmt.Sprintf("\n  #%d %q %v %v learner=%v",
			r.ids[m.ID], m.Name, m.PeerURLs, m.ClientURLs, m.IsLearner))
	}
	text = strings.Join(slices.Sorted(slices.Values(lines)), "")
	for _, m := range r.all {
		text = strings.NewReplacer(m.peers+"]", m.name+"-peers]", m.clients+"]", m.name+"-clients]").Replace(text)
	}
	return text
}

type memberResponse interface {
	GetHeader() *pb.ResponseHeader
	GetMembers() []*pb.Member
}

// record repeats a call while it fails with the given error, or because etcd's peers have connected too recently.
func (r *callRecorder) record(name string, repeatOn error, call func(context.Context) (memberResponse, error)) {
	var response memberResponse
	var err error
	_ = harness.Poll(r.t.Context(), timeout, func() error { // the transcript shows a lasting error
		ctx, cancel := context.WithTimeout(r.t.Context(), timeout)
		defer cancel()
		response, err = call(ctx)
		if errors.Is(err, rpctypes.ErrGRPCUnhealthy) || errors.Is(err, repeatOn) {
			return err
		}
		return nil
	})
	st := status.Convert(err)
	fmt.Fprintf(&r.transcript, "%s: %v %s", name, st.Code(), st.Message())
	if added, ok := response.(*pb.MemberAddResponse); ok {
		r.transcript.WriteString(r.describe(added.GetMember()))
	}
	r.transcript.WriteString(r.describe(response.GetMembers()...))
	fmt.Fprintf(&r.transcript, "\n  from #%d\n", r.ids[response.GetHeader().GetMemberId()])
}

func (r *callRecorder) add(m *member, learner bool, urls ...string) (id uint64) {
	r.record("add", nil, func(ctx context.Context) (memberResponse, error) {
		response, err := clusterClient(m).MemberAdd(ctx, &pb.MemberAddRequest{PeerURLs: urls, IsLearner: learner})
		id = response.GetMember().GetID()
		return response, err
	})
	return id
}

func (r *callRecorder) promote(m *member, id uint64, repeatOn error) {
	r.record("promote", repeatOn, func(ctx context.Context) (memberResponse, error) {
		return clusterClient(m).MemberPromote(ctx, &pb.MemberPromoteRequest{ID: id})
	})
}

func (r *callRecorder) update(m *member, id uint64, url string) {
	r.record("update", nil, func(ctx context.Context) (memberResponse, error) {
		return clusterClient(m).MemberUpdate(ctx, &pb.MemberUpdateRequest{ID: id, PeerURLs: []string{url}})
	})
}

func (r *callRecorder) remove(m *member, id uint64) {
	r.record("remove", nil, func(ctx context.Context) (memberResponse, error) {
		return clusterClient(m).MemberRemove(ctx, &pb.MemberRemoveRequest{ID: id})
	})
}

// list returns the IDs by name.
func (r *callRecorder) list(m *member) map[string]uint64 {
	ids := map[string]uint64{}
	r.record("list", nil, func(ctx context.Context) (memberResponse, error) {
		response, err := clusterClient(m).MemberList(ctx, &pb.MemberListRequest{Linearizable: true})
		for _, listed := range response.GetMembers() {
			ids[listed.Name] = listed.ID
		}
		return response, err
	})
	return ids
}

// post makes a call through the JSON gateway, and returns the ID of the added member, if any.
func (r *callRecorder) post(m *member, verb, request string) (id uint64) {
	require.NoError(r.t, harness.Poll(r.t.Context(), timeout, func() error {
		client := http.Client{Timeout: timeout, Transport: &http.Transport{DisableKeepAlives: true}}
		response, err := client.Post(m.clients+"/v3/cluster/member/"+verb, "application/json", strings.NewReader(request))
		require.NoError(r.t, err)
		defer response.Body.Close()
		text, err := io.ReadAll(response.Body)
		require.NoError(r.t, err)
		var body struct {
			Member struct {
				ID uint64 `json:",string"`
			}
			Members []any
			Message string
		}
		require.NoError(r.t, json.Unmarshal(text, &body), "%s", text)
		if body.Message == rpctypes.ErrUnhealthy.Error() {
			return errors.New(body.Message)
		}
		id = body.Member.ID
		fmt.Fprintf(&r.transcript, "POST %s: %s, %d members %s\n", verb, response.Status, len(body.Members), body.Message)
		return nil
	}))
	return id
}

// etcd may fail such a call, because the member stops before it responds.
func TestEachMemberRemovesItselfAndExits(t *testing.T) {
	all := newMembers(t, 3, "http", "http")
	start(all...)
	all[0].moveMaster("m1")
	r := &callRecorder{t: t, all: all, ids: map[uint64]int{}}
	ids := r.list(all[0])
	for i, m := range all[:2] { // a follower, and then the master
		response, err := clusterClient(m).MemberRemove(t.Context(), &pb.MemberRemoveRequest{ID: ids[m.name]})
		require.NoError(t, err)
		require.Len(t, response.Members, 2-i)
		r.awaitExit(m)
		require.ErrorContains(t, m.process.Running(), "exit status 0")
		require.Contains(t, m.log(), "remove "+fmt.Sprintf("%x (%s)", ids[m.name], m.name))
	}
	all[2].arakoon("set", "key", "value")
}

func TestTheCommandShowsAndRemovesAMemberThatHasNotStarted(t *testing.T) {
	all := newMembers(t, 2, "http", "http")
	m := all[0]
	r := &callRecorder{t: t, all: all, ids: map[uint64]int{}}
	r.start(m)
	id := fmt.Sprintf("%x", r.add(m, false, all[1].peers))
	m.process.Kill()
	start(m) // etcd would now lack a quorum
	require.Contains(t, m.arakoon("status"), "Member "+id+" was added and has not started")
	require.Contains(t, m.arakoon("member", "list"), id)
	m.arakoon("member", "remove", id)
	require.Len(t, r.list(m), 1)
}

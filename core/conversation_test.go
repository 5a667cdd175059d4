package core

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

var rewrite = flag.Bool("rewrite", false, "regenerate the golden conversations (review the diff before committing)")

// TestConversations compares the messages that nodes exchange in several scenarios with golden
// transcripts. A transcript has one line per message sent:
//
//	12.345 n1 master    -> n0  accept 1.2 first 1 commit 0: 1="a"
//	time (ms), sender, its role, recipient, message
//
// An "outcome" line is the result of an admin request. A protocol change shows up as a diff.
func TestConversations(t *testing.T) {
	for _, c := range []struct {
		name string
		run  func(*cluster)
	}{
		{"first-boot", func(c *cluster) { c.elect(); c.run(20 * time.Millisecond) }},
		{"a-write", func(c *cluster) {
			c.quietly(func() { c.elect(); c.run(50 * time.Millisecond) })
			c.propose(c.master(), "a")
			c.run(20 * time.Millisecond)
		}},
		{"the-master-dies", func(c *cluster) {
			c.quietly(func() { c.propose(c.elect(), "a"); c.run(50 * time.Millisecond) })
			c.crash(int(c.master().cfg.Self))
			c.elect()
			c.run(20 * time.Millisecond)
		}},
		{"a-wiped-voter", func(c *cluster) {
			c.quietly(func() { c.propose(c.elect(), "a"); c.run(50 * time.Millisecond) })
			k := int(c.master().cfg.Self+1) % 3
			c.crash(k)
			c.wipe(k)
			c.restart(k)
			c.run(250 * time.Millisecond)
		}},
		{"drop-master", func(c *cluster) {
			c.quietly(func() { c.elect(); c.run(50 * time.Millisecond) })
			c.step(c.master(), DropMaster{})
			c.elect()
		}},
		{"hand-over", func(c *cluster) {
			c.quietly(func() { c.elect(); c.run(50 * time.Millisecond) })
			old := c.master()
			c.propose(old, "a")
			c.step(old, HandOver{To: NoSeat, RequestID: 9})
			c.until("another serves", time.Second, func() bool { return c.master() != nil && c.master() != old })
			c.run(20 * time.Millisecond)
		}},
		{"hand-over-refused", func(c *cluster) {
			c.quietly(func() {
				c.change(func(cfg *Config) { cfg.Seats[1].Witness = true })
				c.elect()
				c.run(50 * time.Millisecond)
				c.crash(int(2 - c.master().cfg.Self)) // the other node that may lead
				c.run(1200 * time.Millisecond)
			})
			c.step(c.master(), HandOver{To: NoSeat, RequestID: 9})
			c.run(10 * time.Millisecond)
		}},
		{"preferred-takes-over", func(c *cluster) {
			c.quietly(func() {
				c.change(func(cfg *Config) { cfg.Preferred, cfg.StableFor = 0b001, time.Second })
				c.crash(int(c.elect().cfg.Self))
				c.elect()
				c.restart(0)
				c.until("it is ready", 10*time.Second, func() bool { return c.hosts[0].node.election.readiness.readySince != Never })
				c.run(900 * time.Millisecond)
			})
			c.until("it leads", 5*time.Second, func() bool { return c.master() == c.hosts[0] })
		}},
		{"forced", func(c *cluster) {
			c.quietly(func() {
				c.change(func(cfg *Config) { cfg.Masters = 0b010 })
				c.elect()
				c.run(50 * time.Millisecond)
				c.crash(1)
				c.run(20 * time.Second) // no other node campaigns
			})
			c.restart(1)
			c.elect()
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			cl := newCluster(t, 3)
			var out strings.Builder
			cl.transcript = &out
			c.run(cl)
			golden(t, c.name, out.String())
		})
	}
}

func golden(t *testing.T, name, got string) {
	file := filepath.Join("testdata", "conversations", name+".txt")
	if *rewrite {
		require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o755))
		require.NoError(t, os.WriteFile(file, []byte(got), 0o644))
		return
	}
	want, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Equal(t, string(want), got, "go test ./core -run Conversation -rewrite, then read the diff")
}

// quietly runs f without recording its messages in the transcript.
func (c *cluster) quietly(f func()) {
	talk := c.transcript
	c.transcript = nil
	f()
	c.transcript = talk
}

// recordMessage adds a sent message to the transcript.
func (c *cluster) recordMessage(env *Envelope) {
	if c.transcript == nil {
		return
	}
	from := c.hosts[env.From].node
	fmt.Fprintf(c.transcript, "%9.3f n%d %-9v -> n%d  %s\n", float64(c.now)/1e6, env.From, from.Role(), env.To, describe(env.Msg))
}

// recordOutcomes adds the results of admin requests to the transcript.
func (c *cluster) recordOutcomes(h *host, outcomes []Outcome) {
	for _, o := range outcomes {
		if c.transcript != nil {
			fmt.Fprintf(c.transcript, "%9.3f n%d %-9v outcome: %s\n", float64(c.now)/1e6, h.cfg.Self, h.node.Role(), cmp.Or(o.Text, "done"))
		}
	}
}

// describe formats a message for the transcript.
func describe(msg Message) string {
	switch m := msg.(type) {
	case *Probe:
		return "probe"
	case *Identity:
		if m.Blank {
			return "identity: blank"
		}
		return fmt.Sprintf("identity: cluster %v, adopted by %v", m.Genesis.Cluster, m.Adopted)
	case *PreVote:
		return fmt.Sprintf("pre-vote %v from %d", m.B, m.From)
	case *PreVoteGranted:
		return fmt.Sprintf("pre-vote %v granted", m.B)
	case *Prepare:
		return fmt.Sprintf("prepare %v from %d", m.B, m.From)
	case *Promise:
		return fmt.Sprintf("promise %v, holding %s", m.B, describeEntries(m.Entries))
	case *Behind:
		return fmt.Sprintf("behind: %v must catch up to %d", m.B, m.Commit)
	case *Nack:
		return fmt.Sprintf("nack %v (%s), promised %v, commit %d", m.B, refusals[m.Reason], m.Promised, m.Commit)
	case *Accept:
		return describeAccept(m)
	case *Accepted:
		return fmt.Sprintf("accepted %v through %d, commit %d", m.B, m.Through, m.Commit)
	case *Chosen:
		return fmt.Sprintf("chosen through %d", m.Commit)
	case *Heartbeat:
		s := fmt.Sprintf("heartbeat %v round %d for %v, commit %d, last %d", m.B, m.Round, m.Period, m.Commit, m.Last)
		for _, r := range m.Digests {
			s += fmt.Sprintf(", %v agreed by %v", describeDigest(r.Digest), r.Agree)
		}
		return s
	case *HeartbeatReply:
		s := fmt.Sprintf("granted=%v %v round %d, last %d, commit %d", m.Granted, m.B, m.Round, m.Last, m.Commit)
		if m.WantsToLead {
			s += ", wants to lead"
		}
		for _, mark := range m.Digests {
			s += fmt.Sprintf(", %v", describeDigest(mark))
		}
		return s
	case *Renew:
		return fmt.Sprintf("renew %v round %d for %v, commit %d", m.B, m.Round, m.Period, m.Commit)
	case *Renewed:
		return fmt.Sprintf("renewed %v round %d", m.B, m.Round)
	case *Release:
		return fmt.Sprintf("release %v", m.B)
	case *TimeoutNow:
		return fmt.Sprintf("timeout-now %v, commit %d", m.B, m.Commit)
	case *Fetch:
		return fmt.Sprintf("fetch %d..%d", m.From, m.Through)
	case *Entries:
		return fmt.Sprintf("entries %s, commit %d", describeEntries(m.Entries), m.Commit)
	case *Report:
		return "report: no vote"
	case *ReportReply:
		return "report reply"
	default:
		panic(fmt.Sprintf("cannot describe %T", msg))
	}
}

var refusals = map[Refusal]string{RefusedPromised: "promised a higher ballot", RefusedGrant: "granted a lease", RefusedQuarantine: "just restarted",
	RefusedNotVoter: "not a voter", RefusedDamaged: "damaged log",
	RefusedForgotten: "rolled-back disk"}

func describeDigest(m Digest) string {
	return fmt.Sprintf("%v at %d is %x", m.Kind, m.Instance, m.Sum[:2])
}

func describeAccept(m *Accept) string {
	if len(m.Values) == 0 {
		return fmt.Sprintf("commit %v through %d", m.B, m.Commit)
	}
	s := fmt.Sprintf("accept %v first %d commit %d:", m.B, m.First, m.Commit)
	for k, v := range m.Values {
		s += fmt.Sprintf(" %d=%s", int(m.From)+k, describeValue(v))
	}
	return s
}

func describeEntries(entries []Entry) string {
	if len(entries) == 0 {
		return "nothing"
	}
	var words []string
	for _, e := range entries {
		words = append(words, fmt.Sprintf("%d=%s in %v", e.Instance, describeValue(e.Value), e.Ballot))
	}
	return strings.Join(words, ", ")
}

func describeValue(v Value) string {
	updates, err := v.Updates()
	switch {
	case err != nil || v[0] == KindBarrier:
		return "barrier"
	case v[0] == KindCheckpoint:
		return "freeze point"
	case v[0] == KindVersion:
		return "version " + string('0'+v[1])
	case v[0] == KindLocality:
		w, _ := v.Waiver()
		return w.String()
	}
	var words []string
	for _, u := range updates {
		words = append(words, fmt.Sprintf("%q", u))
	}
	return strings.Join(words, "+")
}

//go:build e2e

package operators

import (
	"context"
	"maps"
	"slices"
	"strings"
	"syscall"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// An outcome is the result of running a sequence with one binary.
type outcome struct {
	Events []string
	Failed map[int]string // the errors of the commands that have failed, by the positions of their actions
	// Breaches holds an example for each kind of failure that needs no comparison.
	Breaches map[string]string
	// Excluded lists the exclusions of the guarantees without which there would be a breach.
	Excluded []string

	// These fields describe the end of the sequence, before any advice was followed.
	Serving   []string          // the voters that serve
	Idle      map[string]string // the other members that should serve, each with the end of its log
	Barred    map[string]string // the idle members whose own directories keep them out, each with the reason
	Losses    []string          // the exclusions under which a serving member lacks acknowledged updates
	LostVotes bool              // see site.hasLostVotes
	Status    string            // the output of arakoon status, if a member is idle

	Followed []string // the steps that were then followed
}

// run performs a sequence. The operator then repairs whatever is obviously broken, and follows the advice if no member serves.
func (s *site) run(seq sequence) outcome {
	s.found(seq.form)
	s.outcome.Failed = map[int]string{}
	for i, a := range seq.actions {
		var machines []*machine
		for _, id := range a.machines {
			machines = append(machines, s.machine(id))
		}
		s.logf("%v", a)
		if err := verbs[a.verb].do(s, machines...); err != nil {
			s.logf("  failed: %v", err)
			s.outcome.Failed[i] = err.Error()
		}
		s.noteIsolation()
		time.Sleep(pause)
	}

	s.logf("repair the network, and start all members with their usual flags")
	_ = s.heal()
	serving := s.settleWithUsualFlags()
	if s.findsMoreMembers(serving) {
		serving = s.settleWithUsualFlags()
	}
	s.describeEnd(serving)
	if s.Arakoon != "" && len(s.outcome.Serving) == 0 {
		s.followAdvice()
	}

	for _, m := range s.machines {
		s.kill(m)
	}
	s.outcome.Breaches = s.ledger.breaches
	s.outcome.Excluded = slices.Sorted(maps.Keys(s.ledger.excluded))
	return s.outcome
}

// settleWithUsualFlags is like settle, but first stops the members that run with other flags.
func (s *site) settleWithUsualFlags() []*machine {
	for _, m := range s.wanted() {
		if m.started != m.usual && !m.started.forced {
			s.kill(m)
		}
	}
	return s.settle(finalDeadline)
}

// findsMoreMembers reads the members from a serving machine, and reports whether one of them was not expected. A change
// that has timed out may have taken effect since, and a rollback may have undone a removal.
func (s *site) findsMoreMembers(serving []*machine) bool {
	if len(serving) == 0 {
		return false
	}
	expected := s.wanted()
	_ = serving[0].client.call(s.t.Context(), func(ctx context.Context) error { // an error leaves the members unchanged
		_, err := s.readMembers(ctx, serving[0].client)
		return err
	})
	return slices.ContainsFunc(s.wanted(), func(m *machine) bool { return !slices.Contains(expected, m) })
}

// maxRestarts is how often a member that exits is started again at the end, as its supervisor would do.
const maxRestarts = 3

// settle starts the members, and waits until all that keep running serve one cluster. It returns those that serve.
func (s *site) settle(deadline time.Duration) []*machine {
	restarts := map[*machine]int{}
	since := time.Now()
	var split string
	s.await(deadline, func() bool {
		for _, m := range s.wanted() {
			if !m.isRunning() && restarts[m] <= maxRestarts {
				restarts[m]++
				s.start(m)
				since = time.Now()
			}
			s.signal(m, syscall.SIGCONT)
		}
		split = ""
		active := s.filter(func(m *machine) bool { return m.member && m.isRunning() && m.client.hasServed(since) })
		idle := func(m *machine) bool { return m.isRunning() && !m.learner && !slices.Contains(active, m) }
		if len(active) > 1 {
			// A node that has created a cluster by accident counts too.
			split = s.findSplit(slices.DeleteFunc(slices.Clone(active), func(m *machine) bool { return s.ledger.state(m.started.dir).unrelated() }))
			time.Sleep(pause)
		}
		return split == "" && !slices.ContainsFunc(s.wanted(), idle) && time.Since(since) > 2*pause
	})
	if split != "" && deadline == finalDeadline {
		s.ledger.breach(twoClusters, "%s", split)
	}
	// A member that has served only for a moment does not count.
	last := time.Now()
	s.awaitService(actionDeadline, s.serving(since))
	return s.serving(last)
}

// findSplit writes a key through each machine, and describes a machine that does not have the key of another.
func (s *site) findSplit(serving []*machine) string {
	key := "probe/" + time.Now().String()
	for _, writer := range serving {
		err := writer.client.call(s.t.Context(), func(ctx context.Context) error {
			_, err := pb.NewKVClient(writer.client.conn).Put(ctx, &pb.PutRequest{Key: []byte(key + writer.id)})
			return err
		})
		for _, reader := range serving {
			var found *pb.RangeResponse
			if err == nil && reader.client.call(s.t.Context(), func(ctx context.Context) (err error) {
				found, err = pb.NewKVClient(reader.client.conn).Range(ctx, &pb.RangeRequest{Key: []byte(key + writer.id)})
				return err
			}) == nil && found.Count == 0 {
				return writer.id + " and " + reader.id + " both accept updates, and " + reader.id + " lacks those of " + writer.id
			}
		}
	}
	return ""
}

func (s *site) describeEnd(serving []*machine) {
	o := &s.outcome
	o.Idle = map[string]string{}
	o.Barred = map[string]string{}
	s.awaitService(actionDeadline, serving) // so that each of them reads once more
	for _, m := range s.wanted() {
		switch {
		case slices.Contains(serving, m):
			o.Serving = append(o.Serving, m.id)
			o.Losses = append(o.Losses, s.ledger.losses(m.started.dir)...)
		case !m.learner:
			o.Idle[m.id] = s.lastLine(m)
			s.logf("%s does not serve: %s", m.id, o.Idle[m.id])
			o.Barred[m.id] = whyBarred(m, s.ledger.state(m.usual.dir), o.Idle[m.id])
		}
	}
	s.logf("serving: %s", strings.Join(o.Serving, ", "))
	if s.Arakoon != "" && len(o.Idle) > 0 {
		o.Status, _ = s.arakoon(s.members(), "status") // the exit status reports the problem
		o.LostVotes = s.hasLostVotes()
	}
}

// hasLostVotes reports whether the actions have left no majority that can vote. A disk that the actions have replaced
// still counts if it has a vote, and an established disk counts even if it claims to have none.
func (s *site) hasLostVotes() bool {
	voters := s.filter(func(m *machine) bool { return m.member && !m.learner })
	able := 0
	for _, m := range voters {
		d := s.ledger.state(m.usual.dir)
		if d.established || !d.foreign && m.isRunning() && m.client.hasVote(s.t.Context()) {
			able++
		}
	}
	return 2*able <= len(voters)
}

package scenario

import (
	"fmt"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/core/tlog"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/stage"
)

// siteScenarios returns the scenarios in which quorums must include every datacentre. Unless a
// scenario has its own options, n0 and n2 are in dc0, n1 is in dc1, and n0 is the master.
func siteScenarios() []Scenario {
	sites := func(o *config.Options) {
		o.Datacentres = 2
		o.Rule = core.RuleLocality.String()
		o.Masters = o.Masters.With(0)
	}
	return []Scenario{
		{Name: "locality", About: "an update waits for a voter of every datacentre, and none is acknowledged while one is cut off",
			Bug: "locality-ignored", script: runLocality, opts: sites},
		{Name: "prove", About: "a datacentre is lost with its disks: the other datacentre holds every acknowledged update",
			Bug: "locality-ignored", script: runProve, opts: sites},
		{Name: "waive", About: "an operator waives a lost datacentre, later masters honour the waiver, and it is revoked when the datacentre returns",
			Bug: "setting-forgotten", script: runWaive, opts: func(o *config.Options) { o.Nodes = 5; o.Datacentres = 3; o.Rule = core.RuleLocality.String() }},
	}
}

func runLocality(s *stage.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	const far = 20_000_000 // one-way latency in nanoseconds
	s.Net.Extra[0][1] = far
	s.Net.Extra[1][0] = far
	quickest := cluster.Never
	for range 10 {
		sent := s.Now
		s.Write(m, func(*cluster.Request) { quickest = min(quickest, s.Now-sent) })
		s.Wait(2)
	}
	if quickest < 2*far {
		s.Failf("an update was acknowledged after %s, but a round trip to the other datacentre takes %s", cluster.FormatTime(quickest), cluster.FormatTime(2*far))
	}
	s.Net.Extra = [config.MaxNodes][config.MaxNodes]int64{}
	c := s.CutOff(s.Nodes[1])
	acked := 0
	wr := s.Writer(1, 0)
	s.Wait(80)
	acked = len(wr.Acked)
	if acked > 0 {
		s.Failf("%d updates were acknowledged without the other datacentre", acked)
	}
	s.Net.End(c)
	s.Until("updates again", 60, func() bool { return len(wr.Acked) > 10 })
	wr.Stopped = true
	s.Converge()
	return fmt.Sprintf("quickest=%s acked_with_site_cut=%d commits=%d", cluster.FormatTime(quickest), acked, len(wr.Acked))
}

// runProve destroys datacentre dc0 and verifies that n1's disk alone contains every acknowledged
// update. The link to n1 is intermittently slow, so that a plain majority would have committed
// updates without it.
func runProve(s *stage.Stage) string {
	if s.Boot() == nil {
		return ""
	}
	wr := s.Writer(3, 0)
	for k := range int64(10) {
		s.Net.Extra[0][1] = k % 3 * 30_000_000
		s.Wait(2)
	}
	for _, n := range []*cluster.Node{s.Nodes[0], s.Nodes[2]} {
		s.Crash(n)
		n.ReplaceDisk()
		n.StaysDown = true
	}
	s.Crash(s.Nodes[1])
	if !s.OK() {
		return ""
	}
	view, err := replayDisk(s.Nodes[1])
	if err != nil {
		s.Failf("cannot read the remaining disk: %v", err)
		return ""
	}
	missing := 0
	for _, key := range wr.Acked {
		if found, err := view.Exists(key); !found || err != nil {
			missing++
		}
	}
	if missing > 0 {
		s.Failf("%d of %d acknowledged updates are missing", missing, len(wr.Acked))
	}
	return fmt.Sprintf("acked=%d proven=%d missing=%d", len(wr.Acked), len(wr.Acked)-missing, missing)
}

// replayDisk simulates a power loss on a copy of the node's disk and applies all entries in its
// log, including those that are accepted but not known to be chosen. If every quorum required this
// node's vote, the resulting state contains all acknowledged updates.
func replayDisk(n *cluster.Node) (*kvstore.View, error) {
	d := n.Disk.Clone()
	d.PowerLoss(simdisk.LoseAll)
	rng := choice.NamedStream(n.W.Seed, "prove")
	log, opened, err := tlog.Open(d, tlog.Options{Dir: cluster.LogDir, ClusterID: oracle.ClusterID, Node: config.NodeName(n.Seat), Rand: rng.Fill})
	if err != nil {
		return nil, err
	}
	defer log.Close()
	store := kvstore.New(kvstore.Options{})
	for store.Applied() < opened.Last {
		read := log.NextRead(store.Applied()+1, opened.Last, 1<<20)
		read.Run()
		entries, err := log.FinishRead(read)
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			if _, err := core.ApplyValue(store, e.Instance, e.Value, false); err != nil {
				return nil, err
			}
		}
	}
	return store.View().(*kvstore.View), nil
}

// runWaive crashes n2, the only node in dc2, and exempts that datacentre from quorums. The
// exemption must survive three changes of master. After it is revoked, updates must wait for dc2
// again.
func runWaive(s *stage.Stage) string {
	if s.Boot() == nil {
		return ""
	}
	wr := s.Writer(1, 0)
	lost := s.Nodes[2]
	wr.PollsPerLease = 40
	s.Wait(10)
	s.Crash(lost)
	s.Wait(40)
	before := len(wr.Acked)
	start := s.Now
	if !s.RetryAdmin("waive dc2", cluster.Waive("dc2", true), 80) {
		return ""
	}
	took := s.Now - start
	s.Until("updates without dc2", 60, func() bool { return len(wr.Acked) > before+20 })
	for range 3 {
		m := s.Master(80)
		if m == nil {
			return ""
		}
		before = len(wr.Acked)
		s.Crash(m)
		s.Until("updates by the next master", 80, func() bool { return len(wr.Acked) > before+20 })
		s.StartNode(m)
		s.Wait(10)
	}
	s.StartNode(lost)
	s.Wait(20)
	if !s.RetryAdmin("restore dc2", cluster.Waive("dc2", false), 80) {
		return ""
	}
	s.Wait(10)
	s.Crash(lost)
	s.Wait(2)
	before = len(wr.Acked)
	s.Until("a master reports that updates are waiting for dc2", 40, func() bool {
		return slices.ContainsFunc(s.Nodes, func(n *cluster.Node) bool {
			return n.Up && strings.Contains(advice.Waiting(new(s.Status(n))).String(), "datacentre dc2")
		})
	})
	s.Wait(60)
	if len(wr.Acked) > before {
		s.Failf("%d updates were acknowledged without dc2, which is no longer waived", len(wr.Acked)-before)
	}
	s.StartNode(lost)
	s.Until("updates with dc2", 80, func() bool { return len(wr.Acked) > before+20 })
	wr.Stopped = true
	s.Converge()
	return fmt.Sprintf("waived_after=%s commits=%d", cluster.FormatTime(took), len(wr.Acked))
}

package prove

import (
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
)

// checkSettings records a doubt if an update after Base may have been acknowledged without
// datacentre dc. It checks every set of voters that may have been in effect, and every waiver (a
// decision to commit without a datacentre).
//
// A change of voters counts as soon as an examined node has accepted it. A majority elsewhere may
// have activated that change and continued without this datacentre.
func (p *Proof) checkSettings(dc string, g *core.Genesis, above map[core.Instance]core.Entry) {
	chosen := decoded(p.setting)
	if m := chosen.Members; m.Change.From != 0 && p.Base >= m.Instance+core.Instance(g.Alpha) {
		// The instances that remain before the new voters take over can only hold no-ops, so the
		// old voters no longer matter.
		chosen = afterChange(chosen)
	}
	p.checkVoters(dc, g, chosen.Members)
	p.checkVoters(dc, g, afterChange(chosen).Members)
	setting := p.setting
	for i := p.Base + 1; i <= p.Through; i++ {
		setting = core.SettingAfter(setting, i, above[i].Value)
		p.checkVoters(dc, g, afterChange(decoded(setting)).Members)
	}
	switch last := decoded(setting); {
	case chosen.Has(dc):
		p.doubt("datacentre %s is waived, as of instance %d: later updates were acknowledged without it", dc, chosen.Instance)
	case last.Instance > chosen.Instance && last.Has(dc):
		p.doubt("a waiver of datacentre %s was proposed, up to instance %d: if it was chosen, updates may have been acknowledged without it", dc, last.Instance)
	}
}

func decoded(setting []byte) core.Setting {
	s, _ := core.DecodeSetting(setting) // NewestSetting and SettingAfter only return valid encodings
	return s
}

// afterChange returns the cluster setting as it will be once any pending change of voters has taken
// effect.
func afterChange(s core.Setting) core.Setting { return s.InForce(s.Members.Change.From) }

// checkVoters adds to p.Doubts if, with the voters of membership m, an acknowledged update may be
// missing from the available logs.
func (p *Proof) checkVoters(dc string, g *core.Genesis, m core.Membership) {
	if len(m.Voters) == 0 {
		m = g.Membership()
	}
	missing := 0
	for i := range m.Voters {
		v := &m.Voters[i]
		h := p.nodeNamed(v.Name)
		if h == nil || h.opened.Incarnation != v.Incarnation {
			missing++
		}
		if v.Datacentre == dc {
			p.checkLog(g, v, h)
		}
	}
	if !slices.ContainsFunc(m.Voters, func(v core.Member) bool { return v.Datacentre == dc }) {
		p.doubt("no voter of the cluster is in datacentre %s, as of instance %d. The datacentres are: %s", dc, m.Epoch, strings.Join(m.Datacentres(), " "))
	}
	// Under the majority rule, the missing voters could have chosen values on their own if they
	// form a majority.
	if p.Rule == core.RuleMajority && missing > len(m.Voters)/2 {
		p.doubt("the cluster uses the majority rule (quorum_rule): the %d other voters may have acknowledged updates without this datacentre", missing)
	}
}

// nodeNamed returns the node with the given name, or nil if its log is not available.
func (p *Proof) nodeNamed(name string) *openedNode {
	if k := slices.IndexFunc(p.nodes, func(h *openedNode) bool { return h.name == name }); k >= 0 {
		return p.nodes[k]
	}
	return nil
}

// checkLog adds to p.Doubts if the log of node h may lack an entry that voter v accepted. h is nil
// if the log is not available.
func (p *Proof) checkLog(g *core.Genesis, v *core.Member, h *openedNode) {
	if h == nil {
		p.doubt("the log of voter %s is not available: entries that only this voter stored are missing", v.Name)
		return
	}
	switch r := &h.opened.Restored; {
	case h.opened.Incarnation != v.Incarnation:
		p.doubt("the log of %s is not the voter's original log: the original was lost and replaced by a new one", v.Name)
	case h.opened.CheckpointAhead:
		p.doubt("the store of voter %s is ahead of its log, which was lost or replaced", v.Name)
	case r.Forgotten && v.ID <= max(r.ForgottenID, g.Membership().LastID):
		p.doubt("the log of voter %s was restored from an older copy: entries that it accepted later are missing", v.Name)
	case len(r.Unknown) > 0:
		p.doubt("the log of voter %s is damaged at or above instance %d", v.Name, r.Unknown[0].Instance)
	}
}

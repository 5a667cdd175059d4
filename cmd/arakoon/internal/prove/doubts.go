package prove

import (
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
)

// checkSettings checks every membership and waiver under which an update above the base may have
// been acknowledged. A change of voters counts as soon as it is accepted here: a majority elsewhere
// may have put it in force and gone on without this datacentre.
func (p *Proof) checkSettings(dc string, g *core.Genesis, above map[core.Instance]core.Entry) {
	chosen := decoded(p.setting)
	if m := chosen.Members; m.Change.From != 0 && p.Base >= m.Instance+core.Instance(g.Alpha) {
		chosen = afterChange(chosen) // only no-ops are left before the boundary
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
		p.doubt("datacentre %s is waived, as of instance %d: updates were acknowledged without it since", dc, chosen.Instance)
	case last.Instance > chosen.Instance && last.Has(dc):
		p.doubt("a waiver of datacentre %s was proposed, up to instance %d: if it was chosen, updates may have been acknowledged without it", dc, last.Instance)
	}
}

func decoded(setting []byte) core.Setting {
	s, _ := core.DecodeSetting(setting) // NewestSetting and SettingAfter give none that can't be read
	return s
}

// afterChange returns the setting that holds once the pending change of voters, if any, is in
// force.
func afterChange(s core.Setting) core.Setting { return s.InForce(s.Members.Change.From) }

// checkVoters records a doubt if, under membership m, the available logs may lack an acknowledged
// update.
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
		p.doubt("no voter of the cluster is in datacentre %s, as of instance %d; there are: %s", dc, m.Epoch, strings.Join(m.Datacentres(), " "))
	}
	// Those that aren't here may have chosen something among themselves.
	if p.Rule == core.RuleMajority && missing > len(m.Voters)/2 {
		p.doubt("the cluster counts by majority (quorum_rule): the %d voters elsewhere can have acknowledged updates without the ones here", missing)
	}
}

// nodeNamed returns the node of that name; nil if its log isn't at hand.
func (p *Proof) nodeNamed(name string) *openedNode {
	if k := slices.IndexFunc(p.nodes, func(h *openedNode) bool { return h.name == name }); k >= 0 {
		return p.nodes[k]
	}
	return nil
}

// checkLog records a doubt unless h has everything that voter v accepted.
func (p *Proof) checkLog(g *core.Genesis, v *core.Member, h *openedNode) {
	if h == nil {
		p.doubt("the log of voter %s is not at hand: what only it holds is missing", v.Name)
		return
	}
	switch r := &h.opened.Restored; {
	case h.opened.Incarnation != v.Incarnation:
		p.doubt("the log of %s is not that of the voter: it was lost, and this is a new one", v.Name)
	case h.opened.Ahead:
		p.doubt("the store of voter %s is ahead of its log, which was lost or replaced", v.Name)
	case r.Forgotten && v.ID <= max(r.ForgottenID, g.Membership().LastID):
		p.doubt("the log of voter %s is an older copy of itself: what it accepted later is missing", v.Name)
	case len(r.Unknown) > 0:
		p.doubt("the log of voter %s is damaged at or above instance %d", v.Name, r.Unknown[0].Instance)
	}
}

package recovery

import (
	"fmt"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
)

func decoded(setting []byte) core.Setting {
	s, _ := core.DecodeSetting(setting) // NewestSetting and SettingAfter only return valid encodings
	return s
}

// afterChange returns the cluster setting as it will be once any pending change of voters has taken
// effect.
func afterChange(s core.Setting) core.Setting { return s.InForce(s.Members.Change.From) }

// settings returns the settings under which an update after p.Chosen may have been acknowledged,
// starting with the one that is known to be chosen.
//
// A change of voters counts as soon as a source has accepted it. A majority elsewhere may have
// activated that change and continued without the sources.
func (p *Plan) settings() []core.Setting {
	chosen := decoded(p.setting)
	if m := chosen.Members; m.Change.From != 0 && p.Chosen >= m.Instance+core.Instance(p.genesis.Alpha) {
		// The instances that remain before the new voters take over can only hold no-ops, so the
		// old voters no longer matter.
		chosen = afterChange(chosen)
	}
	all := []core.Setting{chosen, afterChange(chosen)}
	setting := p.setting
	for k, v := range p.tail {
		if v.ChangesSetting() {
			setting = core.SettingAfter(setting, p.Chosen+1+core.Instance(k), v)
			all = append(all, decoded(setting), afterChange(decoded(setting)))
		}
	}
	return all
}

// memberships returns the membership of each of p.settings. It has no voters if only a store is left
// and the membership has never changed.
func (p *Plan) memberships() (all []core.Membership) {
	for _, s := range p.settings() {
		if len(s.Members.Voters) == 0 {
			s.Members = p.genesis.Membership()
		}
		all = append(all, s.Members)
	}
	return all
}

// Complete reports whether the recovered state is certain to contain every acknowledged update,
// because every majority of the voters includes one whose log is intact.
func (p *Plan) Complete() bool {
	for _, m := range p.memberships() {
		if len(m.Voters) == 0 || len(p.doubtfulVoters(m)) > len(m.Voters)/2 {
			return false
		}
	}
	return len(p.Skipped)+len(p.Unreadable)+len(p.Losses) == 0 && !p.Obsolete()
}

// Obsolete reports whether a source shows that the cluster has been recovered before, or has a second branch.
func (p *Plan) Obsolete() bool {
	return slices.ContainsFunc(p.Findings, func(f Finding) bool { return f.Obsolete })
}

// CompleteDatacentre returns a datacentre for which Doubts is empty, or "" if there is none.
func (p *Plan) CompleteDatacentre() string {
	for _, dc := range p.memberships()[0].Datacentres() {
		if len(p.Doubts(dc))+len(p.Skipped)+len(p.Unreadable)+len(p.Losses) == 0 {
			return dc
		}
	}
	return ""
}

func (p *Plan) doubtfulVoters(m core.Membership) []core.Member {
	return slices.DeleteFunc(slices.Clone(m.Voters), func(v core.Member) bool { return p.logDoubt(v) == "" })
}

// Doubts lists the reasons why the logs of the voters in datacentre dc may lack an acknowledged
// update.
//
// Under the locality rule, an update is acknowledged only once a voter in every datacentre has stored
// it. The logs of one datacentre therefore contain all of them, unless a log is missing or damaged,
// or the datacentre was waived. A waiver that was chosen after the logs were last written cannot be
// detected.
func (p *Plan) Doubts(dc string) (doubts []string) {
	doubt := func(format string, args ...any) {
		if text := fmt.Sprintf(format, args...); text != "" && !slices.Contains(doubts, text) {
			doubts = append(doubts, text)
		}
	}
	for _, m := range p.memberships() {
		missing := 0
		for _, v := range m.Voters {
			if s := p.sourceOf(v); s == nil || s.log.Incarnation != v.Incarnation {
				missing++
			}
			if v.Datacentre == dc {
				doubt("%s", p.logDoubt(v))
			}
		}
		if !slices.ContainsFunc(m.Voters, func(v core.Member) bool { return v.Datacentre == dc }) {
			doubt("no voter of the cluster is in datacentre %s, as of instance %d. The datacentres are: %s", dc, m.Epoch, strings.Join(m.Datacentres(), " "))
		}
		// Under the majority rule, the missing voters could have chosen values on their own if they
		// form a majority.
		if p.Rule == core.RuleMajority && missing > len(m.Voters)/2 {
			doubt("the cluster uses the majority rule (quorum_rule): the %d other voters may have acknowledged updates without this datacentre", missing)
		}
	}
	settings := p.settings()
	proposed := slices.IndexFunc(settings, func(s core.Setting) bool { return s.Has(dc) })
	switch {
	case proposed == 0:
		doubt("datacentre %s is waived, as of instance %d: later updates were acknowledged without it", dc, settings[0].Instance)
	case proposed > 0:
		doubt("a waiver of datacentre %s was proposed, up to instance %d: if it was chosen, updates may have been acknowledged without it", dc, settings[proposed].Instance)
	}
	return doubts
}

// sourceOf returns the source with the log of voter v, preferring the disk that holds its vote. It
// returns nil if there is none.
func (p *Plan) sourceOf(v core.Member) (found *source) {
	for _, s := range p.sources {
		if s.log != nil && s.log.Node == v.Name && (found == nil || s.log.Incarnation == v.Incarnation) {
			found = s
		}
	}
	return found
}

// logDoubt returns the reason why the sources may lack an entry that voter v accepted, or "" if they
// contain all of them.
func (p *Plan) logDoubt(v core.Member) string {
	s := p.sourceOf(v)
	switch {
	case s == nil:
		return fmt.Sprintf("the log of voter %s is not available: entries that only this voter stored are missing", v.Name)
	case s.log.Incarnation != v.Incarnation:
		return fmt.Sprintf("the log of %s is not the voter's original log: the original was lost and replaced by a new one", v.Name)
	case s.store != nil && s.store.applied > s.log.Last && !s.store.installed:
		return fmt.Sprintf("the store of voter %s is ahead of its log, which was lost or replaced", v.Name)
	case s.log.Forgotten.MarksObsolete():
		return fmt.Sprintf("voter %s was fenced by a recovered cluster or by another history, "+
			"whose updates are missing", v.Name)
	case s.log.RolledBack && v.ID <= max(s.log.Forgotten, p.genesis.Membership().LastID):
		return fmt.Sprintf("the log of voter %s was restored from an older copy: entries that it accepted later are missing", v.Name)
	case len(s.log.Gaps) > 0:
		return fmt.Sprintf("the log of voter %s is damaged: %s", v.Name, s.log.Gaps[0])
	}
	for i := max(p.Base+1, s.log.Base); i <= s.log.Last; i++ {
		if !s.report(i).lost.IsZero() {
			return fmt.Sprintf("the log of voter %s is damaged at or above instance %d", v.Name, i)
		}
	}
	return ""
}

package cli

import (
	"os"
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/model/proved"
)

// transitionActions lists the actions of tla/TLogProof.tla that repair a log, replace a disk or change the epoch.
var transitionActions = []string{"RecordCommit", "Salvage", "SendLoss", "HearLoss", "Mend", "Heal", "Wipe", "Switch"}

// transitionRules lists the guards of the other actions that concern lost entries, the identity of a disk, or epochs.
var transitionRules = []string{
	"any-report", "held-cut-behind", "install-forgets-promise",
	"blank-campaigns", "blank-promises", "blank-accepts", "blank-grants", "learner-counted", "same-id-again", "last-id-lowered",
	"no-window", "boundary-ignored", "change-at-once", "lease-goes-on", "follows-old-epoch", "accept-before-switch",
	"grant-before-switch", "vote-before-epoch", "epoch-not-durable", "roll-not-written",
}

// unbreakable gives the reason why no injected bug violates a guard of a transition, and only that guard.
var unbreakable = map[string]string{
	"mends-uncommitted":  "The only Mend directly follows the Take of the same instance, in one function.",
	"mend-lowers-ballot": "The log returns the entry with the highest ballot, so appending a lower one has no effect.",
	"heals-unelected":    "Only a master proposes the barrier of its ballot, and the node has found that barrier to be chosen.",
	"heals-before-epoch": "A barrier belongs to the epoch of its ballot, so heals-before-barrier fails first.",
	"heals-recorded":     "The known entries extend to the recorded commit index, and the node clears only later instances.",
	"heals-with-old-epoch": "Copied entries raise a voter's promise and new voters campaign above the old ballots, so " +
		"heals-with-old-barrier fails first in every known run. A unit test of core detects the injected bug.",
	"switch-back": "The epoch is that of the cluster setting, which only a setting of a later instance replaces.",
	"vote-before-epoch": "The log syncs its records in order, and a node appends the setting of an epoch before it accepts " +
		"any message of that epoch. Omitting that record violates roll-not-written.",
	"epoch-not-durable": "A grant waits for the promise of its ballot, which follows the setting of the epoch in the log. " +
		"Omitting that wait violates grant-not-durable.",
}

// An injected bug shows that a guard really constrains the code: the code does not satisfy the guard by accident,
// and the check notices if it stops doing so. "make mutants" verifies the bugs themselves.
func TestEveryGuardOfATransitionHasAnInjectedBugOrAReason(t *testing.T) {
	table, err := os.ReadFile("../mutants/_files/core/bugs.go")
	require.NoError(t, err)
	violated := map[string]bool{}
	for _, row := range regexp.MustCompile(`bug\("([\w-]+)", [^\n]*[",]`+ownRule+`"`).FindAllSubmatch(table, -1) {
		violated[string(row[1])] = true
	}
	var names []string
	for _, rule := range proved.Rules {
		names = append(names, rule.Names...)
		listed := slices.ContainsFunc(rule.Names, func(name string) bool { return slices.Contains(transitionRules, name) })
		if !listed && !slices.Contains(transitionActions, rule.Action) {
			continue
		}
		hasBug := slices.ContainsFunc(rule.Names, func(name string) bool { return violated[name] })
		hasReason := unbreakable[rule.Names[0]] != ""
		require.NotEqual(t, hasBug, hasReason, "%v needs either an injected bug with the check %s, or a reason", rule, ownRule)
	}
	require.Subset(t, names, transitionRules)
	for name := range unbreakable {
		require.Contains(t, names, name)
	}
}

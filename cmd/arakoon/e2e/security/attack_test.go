package security

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestEveryAttackSaysWhatItDoes(t *testing.T) {
	seen := map[string]bool{}
	for _, a := range attacks {
		require.False(t, seen[a.name], "two attacks are called %s", a.name)
		seen[a.name] = true
		require.NotEmpty(t, a.does, a.name)
		require.NotEmpty(t, a.breaks, a.name)
		require.NotNil(t, a.play, a.name)
	}
}

func TestChooseRefusesANameThatNoAttackHas(t *testing.T) {
	chosen, err := choose("idle-clients,last-ballot")
	require.NoError(t, err)
	require.Len(t, chosen, 2)
	_, err = choose("idle")
	require.ErrorContains(t, err, `no attack is called "idle"; --list has them`)
}

// A client that is shut out until the attack is over has waited until then: a gap counts
// also if nothing comes behind it.
func TestAGapCountsAlsoAtTheEnd(t *testing.T) {
	began := time.Now().Add(-time.Minute)
	waits := &bystander{who: "waits", last: began}
	waits.served(errors.New("refused"))
	lives := &bystander{who: "lives", last: began.Add(59 * time.Second)}
	lives.served(nil)
	c := &crowd{all: []*bystander{lives, waits}, stop: func() {}}
	c.leave()
	require.Same(t, waits, c.slowest())
	require.GreaterOrEqual(t, waits.longest, time.Minute)
	require.Less(t, lives.longest, time.Minute)
}

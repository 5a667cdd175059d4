package benchpeers

import (
	"encoding/xml"
	"testing"

	"github.com/stretchr/testify/require"
)

func rates(perSecond ...float64) (samples []sample) {
	for _, r := range perSecond {
		samples = append(samples, sample{PerSecond: r, MasterMicros: 10})
	}
	return samples
}

func TestARowIsJudgedByTheRatiosOfItsRounds(t *testing.T) {
	g := choose([]string{"updates_64_own"})[0]
	p := report{Etcd: "etcd", Reference: "a<b"}
	r := result{Name: g.name(g.rows[0]), load: g.load, row: g.rows[0], Ours: rates(7000, 14000, 30000)}
	r.Etcd.Samples = rates(1000, 4000, 3000) // the ratio of the medians would be 4.67
	p.add(r)
	r.Reference.Samples = rates(7000, 10000, 25000)
	p.add(r)

	require.Regexp(t, `\| 14,000 \| 3,000 \| 7.00 +\| 3.50–10.00 \| 6.5 +\| met `, p.markdown())
	require.Regexp(t, `\| 14,000 \| +\| +\| +\| 1.25 \| not measured `, p.markdown())
	require.Regexp(t, `\| 1.20 +\| 1.00–1.40 \| 1.25 \| short `, p.markdown())
	require.Equal(t, "bench-peers met=2 short=1 not_measured=1 updates_64_own=7.00/ updates_64_own=7.00/1.20", p.lastLine())
	require.NoError(t, xml.Unmarshal([]byte(p.picture()), new(struct{})))
}

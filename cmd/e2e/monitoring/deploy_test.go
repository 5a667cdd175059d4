//go:build e2e && linux

package monitoring

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

func TestEveryAlertRuleHasAFault(t *testing.T) {
	require.NoError(t, checkRulesMatchFaults(readDeployFile(t, "alerts.yml")))
}

func TestControlRuleWithoutFaultIsDetected(t *testing.T) {
	rules := readDeployFile(t, "alerts.yml") + "      - alert: ArakoonUntested\n"
	require.ErrorContains(t, checkRulesMatchFaults(rules), "rule ArakoonUntested has no fault")
}

func TestDashboardHasQueries(t *testing.T) {
	require.NotEmpty(t, dashboardQueries(t))
}

func TestOnlyDurationsAreShortened(t *testing.T) {
	require.Equal(t, "expr: rate(a[20s] offset 4s) > 15\nfor: 10s", shortenDurations("expr: rate(a[15m] offset 1m) > 15\nfor: 1h"))
}

func readDeployFile(t *testing.T, name string) string {
	text, err := os.ReadFile(filepath.Join(harness.Root(t), "docs/deploy", name))
	require.NoError(t, err)
	return string(text)
}

// checkRulesMatchFaults returns an error unless each rule has a fault, and each fault has a rule.
func checkRulesMatchFaults(rules string) error {
	var names []string
	for _, match := range regexp.MustCompile(`(?m)^ *- alert: (\S+)`).FindAllStringSubmatch(rules, -1) {
		names = append(names, match[1])
	}
	for _, name := range names {
		if !slices.ContainsFunc(faults, func(f fault) bool { return f.rule == name }) {
			return fmt.Errorf("rule %s has no fault; add one to faults_test.go", name)
		}
	}
	for _, f := range faults {
		if !slices.Contains(names, f.rule) {
			return fmt.Errorf("fault %q is for rule %s, which is not in alerts.yml", f.name, f.rule)
		}
	}
	return nil
}

// The durations in the rules are divided by speedup, and then clamped to these limits.
const (
	speedup     = 30
	minDuration = 4 * time.Second
	maxFor      = 10 * time.Second // for "for" clauses
	maxRange    = 20 * time.Second // for ranges and offsets
)

// ruleDuration matches the durations in "for: 5m", "[5m]" and "offset 5m".
var ruleDuration = regexp.MustCompile(`(for: |\[|offset )(\d+[smh])\b`)

func shortenDurations(rules string) string {
	return ruleDuration.ReplaceAllStringFunc(rules, func(found string) string {
		match := ruleDuration.FindStringSubmatch(found)
		prefix := match[1]
		d, _ := time.ParseDuration(match[2]) // The pattern matches only valid durations.
		limit := maxRange
		if prefix == "for: " {
			limit = maxFor
		}
		return fmt.Sprintf("%s%.0fs", prefix, min(max(d/speedup, minDuration), limit).Seconds())
	})
}

// prometheusConfig returns the example configuration with one copy of its job for each target. It
// scrapes and evaluates every second.
func prometheusConfig(t *testing.T, targets []*target) string {
	const separator = "\nscrape_configs:\n"
	global, job, found := strings.Cut(readDeployFile(t, "prometheus.yml"), separator)
	require.True(t, found, "prometheus.yml has no scrape_configs")
	config := strings.ReplaceAll(global, "_interval: 15s", "_interval: 1s") + separator
	for _, c := range targets {
		replacements := []string{"/etc/prometheus/ricky", filepath.Dir(c.Config().TLS.CA), "ricky", c.name}
		if c.name == votesCluster { // as after a conversion of etcd, whose scrape job stays
			replacements = append([]string{"arakoon-ricky", "etcd"}, replacements...)
		}
		for i, node := range c.Config().Nodes {
			replacements = append(replacements, fmt.Sprintf("192.168.1.1%d:4020", i), fmt.Sprint("127.0.0.1:", node.AdminPort))
		}
		config += strings.NewReplacer(replacements...).Replace(job)
	}
	// Remove the example's nodes that a smaller cluster does not have.
	return regexp.MustCompile(`.*192\.168\..*\n`).ReplaceAllString(config, "")
}

type dashboardQuery struct {
	panel string // the title of the panel
	expr  string
}

func dashboardQueries(t *testing.T) []dashboardQuery {
	var dashboard struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr string }
		}
	}
	require.NoError(t, json.Unmarshal([]byte(readDeployFile(t, "dashboard.json")), &dashboard))
	var queries []dashboardQuery
	for _, panel := range dashboard.Panels {
		for _, target := range panel.Targets {
			queries = append(queries, dashboardQuery{panel: panel.Title, expr: target.Expr})
		}
	}
	return queries
}

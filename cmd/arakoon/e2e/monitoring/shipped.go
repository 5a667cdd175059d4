package monitoring

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// shipped is the text of the files in docs/deploy.
type shipped struct{ rules, config, dashboard string }

func readShipped(dir string) (s shipped, err error) {
	read := func(name string) string {
		text, failed := os.ReadFile(filepath.Join(dir, name))
		err = errors.Join(err, failed)
		return string(text)
	}
	s = shipped{read("alerts.yml"), read("prometheus.yml"), read("dashboard.json")}
	return s, err
}

func (s shipped) ruleNames() (names []string) {
	for _, m := range regexp.MustCompile(`(?m)^ *- alert: (\S+)`).FindAllStringSubmatch(s.rules, -1) {
		names = append(names, m[1])
	}
	return names
}

// compare wants a provocation for each rule, and a rule for each provocation.
func (s shipped) compare(all []provocation) (err error) {
	names := s.ruleNames()
	for _, name := range names {
		if !slices.ContainsFunc(all, func(p provocation) bool { return p.rule == name }) {
			err = errors.Join(err, fmt.Errorf("the rule %s has no provocation: add one to cmd/arakoon/e2e/monitoring/provocations.go", name))
		}
	}
	for _, p := range all {
		if !slices.Contains(names, p.rule) {
			err = errors.Join(err, fmt.Errorf("alerts.yml has no rule %s, for which there is a provocation", p.rule))
		}
	}
	return err
}

// Durations pass so many times faster in the lab, within bounds.
const (
	speedUp       = 30
	shortest      = 4 * time.Second
	longestFor    = 10 * time.Second
	longestWindow = 20 * time.Second
)

// durations finds "for: 5m", "[5m]" and "offset 5m".
var durations = regexp.MustCompile(`(for: |\[|offset )(\d+[smh])\b`)

func shorten(rules string) string {
	return durations.ReplaceAllStringFunc(rules, func(found string) string {
		m := durations.FindStringSubmatch(found)
		d, _ := time.ParseDuration(m[2]) // the pattern finds nothing else
		longest := longestWindow
		if m[1] == "for: " {
			longest = longestFor
		}
		return fmt.Sprintf("%s%.0fs", m[1], min(max(d/speedUp, shortest), longest).Seconds())
	})
}

// shortenings says what shorten does.
func (s shipped) shortenings() string {
	var all []string
	for _, found := range durations.FindAllString(s.rules, -1) {
		short := durations.FindStringSubmatch(shorten(found))[2]
		all = append(all, strings.NewReplacer("[", "range ", ":", "").Replace(found)+" is "+short)
	}
	slices.Sort(all)
	return strings.Join(slices.Compact(all), ", ") + "; scraped and evaluated every second"
}

// configFor repeats the example's job for each cluster.
func (s shipped) configFor(targets map[string]*target) string {
	head, job, _ := strings.Cut(s.config, "\nscrape_configs:\n")
	config := strings.ReplaceAll(head, "_interval: 15s", "_interval: 1s") + "\nscrape_configs:\n"
	for _, t := range targets { // any order
		pairs := []string{"/etc/prometheus/ricky", filepath.Dir(t.Config().TLS.CA), "ricky", t.name}
		for i, n := range t.Config().Nodes {
			pairs = append(pairs, fmt.Sprintf("192.168.1.1%d:4020", i), fmt.Sprint("127.0.0.1:", n.AdminPort))
		}
		config += strings.NewReplacer(pairs...).Replace(job)
	}
	return regexp.MustCompile(`.*192\.168\..*\n`).ReplaceAllString(config, "") // nodes that a smaller cluster lacks
}

// queries lists those of the dashboard's panels.
func (s shipped) queries() (all []string, err error) {
	var dashboard struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	if err := json.Unmarshal([]byte(s.dashboard), &dashboard); err != nil {
		return nil, fmt.Errorf("dashboard.json: %w", err)
	}
	for _, panel := range dashboard.Panels {
		for _, t := range panel.Targets {
			all = append(all, t.Expr)
		}
	}
	return all, nil
}

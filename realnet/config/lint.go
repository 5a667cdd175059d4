package config

import (
	"fmt"
	"slices"
	"strings"
)

func sortWarnings(w []Warning) {
	slices.SortStableFunc(w, func(a, b Warning) int { return a.Line - b.Line })
}

// lint warns about everything in the file that has no effect.
func (l *loader) lint(cfg *Config) {
	places := l.places(cfg)
	for i, s := range l.file.Sections {
		if l.file.Section(s.Name) != s {
			l.warn(s.Line, "section [%s] comes again later: only the last one counts", s.Name)
			continue
		}
		place, known := places[s.Name]
		if !known {
			l.warnUnknownSection(cfg, l.file.Sections[i])
			continue
		}
		l.lintSection(place, s)
	}
	l.lintLoopback(cfg)
	l.lintEtcdPorts(cfg)
}

// lintEtcdPorts refuses a port that can't be served, and warns of a possible master that others can't pass calls on to.
func (l *loader) lintEtcdPorts(cfg *Config) {
	some := slices.ContainsFunc(cfg.Nodes, func(n Node) bool { return n.EtcdPort != 0 })
	for _, n := range cfg.Nodes {
		switch line := l.line(l.file.Section(n.Name), "etcd_port"); {
		case n.EtcdPort != 0 && (n.Witness || cfg.ReadOnly):
			l.fail(line, ExitConfig, "etcd_port in ["+n.Name+"]: a witness or a read-only node can't serve etcd's clients", "remove that line")
		case n.EtcdPort == 0 && some && !n.Witness && !n.Learner:
			l.warn(n.Line, "[%s] has no etcd_port: while it is master, no node can serve etcd's clients", n.Name)
		}
	}
}

// lintLoopback warns of nodes that only their own machine can reach, where others are elsewhere.
func (l *loader) lintLoopback(cfg *Config) {
	hidden := func(n Node) bool { return !slices.ContainsFunc(n.IPs, func(ip string) bool { return !isLoopback(ip) }) }
	if !slices.ContainsFunc(cfg.Nodes, func(n Node) bool { return !hidden(n) }) {
		return // all are on one machine
	}
	for _, n := range cfg.Nodes {
		if hidden(n) {
			l.warn(l.line(l.file.Section(n.Name), "ip"), "ip = %s: nodes on other machines can't reach node %s there", strings.Join(n.IPs, ", "), n.Name)
		}
	}
}

// places says what each section is for.
func (l *loader) places(cfg *Config) map[string]Place {
	places := map[string]Place{"global": PlaceGlobal, "nursery": PlaceNursery}
	if nursery := l.file.Section("nursery"); nursery != nil {
		for _, name := range l.list(nursery, "cluster") {
			places[name] = PlaceNode
		}
	}
	for _, n := range cfg.Nodes {
		s := l.file.Section(n.Name)
		if ref, _ := s.Lookup("log_config"); ref.Value != "" {
			name, _ := parseString(ref.Value)
			places[name] = PlaceLog
		}
		if ref, _ := s.Lookup("batched_transaction_config"); ref.Value != "" {
			name, _ := parseString(ref.Value)
			places[name] = PlaceBatch
		}
	}
	for _, n := range cfg.Nodes {
		places[n.Name] = PlaceNode
	}
	return places
}

func (l *loader) warnUnknownSection(cfg *Config, s *Section) {
	hint := ""
	if near := nearest(s.Name, append(cfg.Names(), "global", "nursery")); near != "" {
		hint = fmt.Sprintf(" (did you mean %s?)", near)
	}
	l.warn(s.Line, "section [%s] belongs to nothing: it isn't in cluster and has no learner = true%s", s.Name, hint)
}

func (l *loader) lintSection(place Place, s *Section) {
	for i, e := range s.Entries {
		if slices.ContainsFunc(s.Entries[i+1:], func(later Entry) bool { return later.Key == e.Key }) {
			l.warn(e.Line, "%s comes again later in [%s]: only the last one counts", e.Key, s.Name)
			continue
		}
		o := findOption(place, e.Key)
		switch {
		case o == nil:
			l.warn(e.Line, "%s in [%s] is unknown and has no effect%s", e.Key, s.Name, keyHint(place, e.Key))
		case o.Effect == Inert && !l.client && !matchesBehaviour(o, e.Value):
			l.warn(e.Line, "%s in [%s] is accepted, without effect: %s", e.Key, s.Name, strings.ReplaceAll(o.Meaning, "`", ""))
		}
	}
}

// keyHint names the nearest key of this kind of section, or the section where an unknown key belongs.
func keyHint(place Place, key string) string {
	switch near := nearest(key, keysOf(place)); {
	case place == PlaceNode && findOption(PlaceGlobal, key) != nil && near == "":
		return " (it belongs into [global])"
	case place == PlaceGlobal && findOption(PlaceNode, key) != nil && near == "":
		return " (it belongs into a node's section)"
	case near != "":
		return fmt.Sprintf(" (did you mean %s?)", near)
	}
	return ""
}

// matchesBehaviour reports whether an inert option asks for what happens anyway.
func matchesBehaviour(o *Option, value string) bool {
	v, _ := parseString(value)
	if o.Type == TypeInt && o.AsIs != "" {
		want, _, _ := parseInt(o.AsIs)
		got, _, err := parseInt(value)
		return err == nil && got == want
	}
	return o.AsIs != "" && strings.HasPrefix(v, o.AsIs)
}

// checkValues refuses a value that doesn't read as its option's type, also of an
// option that has no effect.
func (l *loader) checkValues(cfg *Config) {
	places := l.places(cfg)
	for _, s := range l.file.Sections {
		place, known := places[s.Name]
		if !known || l.file.Section(s.Name) != s {
			continue
		}
		for _, e := range s.Entries {
			if o := findOption(place, e.Key); o != nil && o.Effect == Inert {
				l.checkValue(o, e)
			}
		}
	}
}

func (l *loader) checkValue(o *Option, e Entry) {
	var err error
	switch o.Type {
	case TypeInt:
		_, _, err = parseInt(e.Value)
	case TypeFloat:
		_, _, err = parseFloat(e.Value)
	case TypeBool:
		_, _, err = parseBool(e.Value)
	case TypeSize:
		_, err = parseSize(e.Value)
	case TypeDuration:
		_, err = parseDuration(e.Value)
	case TypeString, TypeList:
	}
	if err != nil {
		l.fail(e.Line, ExitSyntax, fmt.Sprintf("%s = %.40s: %v", e.Key, e.Value, err), "correct the value or remove it")
	}
}

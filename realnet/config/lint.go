package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/realnet/address"
)

func sortWarnings(w []Warning) {
	slices.SortStableFunc(w, func(a, b Warning) int { return a.Line - b.Line })
}

// lint warns about unknown, duplicate and ineffective sections and options, and checks for unusable
// addresses and etcd ports.
func (l *loader) lint(cfg *Config) {
	kinds := l.sectionKinds(cfg)
	for i, s := range l.file.Sections {
		if l.file.Section(s.Name) != s {
			l.warn(s.Line, "section [%s] is repeated later: only the last occurrence is used", s.Name)
			continue
		}
		kind, known := kinds[s.Name]
		if !known {
			l.warnUnknownSection(cfg, l.file.Sections[i])
			continue
		}
		l.lintSection(kind, s)
	}
	l.lintLoopback(cfg)
	l.lintEtcdPorts(cfg)
}

// lintEtcdPorts rejects etcd_port on nodes that cannot serve etcd clients.
func (l *loader) lintEtcdPorts(cfg *Config) {
	for _, n := range cfg.Nodes {
		if n.EtcdPort != 0 && (n.Witness || cfg.ReadOnly) {
			line := l.line(l.file.Section(n.Name), "etcd_port")
			l.fail(line, ExitConfig, "etcd_port in ["+n.Name+"]: a witness or a read-only node cannot serve etcd clients", "remove that line")
		}
	}
}

// lintLoopback warns about nodes that have only loopback addresses while other nodes have
// non-loopback addresses.
func (l *loader) lintLoopback(cfg *Config) {
	if !slices.ContainsFunc(cfg.Nodes, func(n Node) bool { return !address.OnlyLoopback(n.IPs) }) {
		return // all nodes run on one machine
	}
	for _, n := range cfg.Nodes {
		if address.OnlyLoopback(n.IPs) {
			l.warn(l.line(l.file.Section(n.Name), "ip"), "ip = %s: nodes on other machines cannot reach node %s at a loopback address", strings.Join(n.IPs, ", "), n.Name)
		}
	}
}

// sectionKinds maps the name of each section that is in use to its kind.
func (l *loader) sectionKinds(cfg *Config) map[string]SectionKind {
	kinds := map[string]SectionKind{"global": SectionGlobal, "nursery": SectionNursery}
	if nursery := l.file.Section("nursery"); nursery != nil {
		for _, name := range l.list(nursery, "cluster") {
			kinds[name] = SectionNode
		}
	}
	for _, n := range cfg.Nodes {
		s := l.file.Section(n.Name)
		if ref, _ := s.Lookup("log_config"); ref.Value != "" {
			name, _ := parseString(ref.Value)
			kinds[name] = SectionLog
		}
		if ref, _ := s.Lookup("batched_transaction_config"); ref.Value != "" {
			name, _ := parseString(ref.Value)
			kinds[name] = SectionBatch
		}
	}
	for _, n := range cfg.Nodes {
		kinds[n.Name] = SectionNode
	}
	return kinds
}

func (l *loader) warnUnknownSection(cfg *Config, s *Section) {
	hint := ""
	if near := nearest(s.Name, append(cfg.Names(), "global", "nursery")); near != "" {
		hint = fmt.Sprintf(" (did you mean %s?)", near)
	}
	l.warn(s.Line, "section [%s] is unused: it is not listed in cluster and does not set learner = true%s", s.Name, hint)
}

func (l *loader) lintSection(kind SectionKind, s *Section) {
	for i, e := range s.Entries {
		if slices.ContainsFunc(s.Entries[i+1:], func(later Entry) bool { return later.Key == e.Key }) {
			l.warn(e.Line, "%s is repeated later in [%s]: only the last value is used", e.Key, s.Name)
			continue
		}
		o := findOption(kind, e.Key)
		switch {
		case o == nil:
			l.warn(e.Line, "%s in [%s] is unknown and has no effect%s", e.Key, s.Name, keyHint(kind, e.Key))
		case o.Effect == Inert && !l.client && !matchesBehaviour(o, e.Value):
			l.warn(e.Line, "%s in [%s] is ignored. %s", e.Key, s.Name, strings.ReplaceAll(o.Description, "`", ""))
		}
	}
}

// keyHint returns a hint for an unknown key, or "" if there is none. The hint suggests a similar
// key, or the kind of section in which the key is valid.
func keyHint(kind SectionKind, key string) string {
	switch near := nearest(key, keysOf(kind)); {
	case kind == SectionNode && findOption(SectionGlobal, key) != nil && near == "":
		return " (it belongs in [global])"
	case kind == SectionGlobal && findOption(SectionNode, key) != nil && near == "":
		return " (it belongs in a node's section)"
	case near != "":
		return fmt.Sprintf(" (did you mean %s?)", near)
	}
	return ""
}

// matchesBehaviour reports whether the value of an ignored option matches the server's fixed
// behaviour, in which case no warning is needed.
func matchesBehaviour(o *Option, value string) bool {
	v, _ := parseString(value)
	if o.Type == TypeInt && o.NoOpValue != "" {
		want, _, _ := parseInt(o.NoOpValue)
		got, _, err := parseInt(value)
		return err == nil && got == want
	}
	return o.NoOpValue != "" && strings.HasPrefix(v, o.NoOpValue)
}

// checkValues checks that the values of ignored options have the correct type. The values of all
// other options are checked when they are read.
func (l *loader) checkValues(cfg *Config) {
	kinds := l.sectionKinds(cfg)
	for _, s := range l.file.Sections {
		kind, known := kinds[s.Name]
		if !known || l.file.Section(s.Name) != s {
			continue
		}
		for _, e := range s.Entries {
			if o := findOption(kind, e.Key); o != nil && o.Effect == Inert {
				l.checkValue(o, e)
			}
		}
	}
}

func (l *loader) checkValue(o *Option, e Entry) {
	var err error
	switch o.Type {
	case TypeInt, TypeSize, TypeDuration:
		_, _, err = o.parseNumber(e.Value)
	case TypeFloat:
		_, _, err = parseFloat(e.Value)
	case TypeBool:
		_, _, err = parseBool(e.Value)
	case TypeString, TypeList:
	}
	if err != nil {
		l.fail(e.Line, ExitSyntax, fmt.Sprintf("%s = %.40s: %v", e.Key, e.Value, err), "correct the value or remove it")
	}
}

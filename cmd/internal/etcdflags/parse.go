package etcdflags

import (
	"cmp"
	"flag"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/recovery"
	"github.com/openvstorage/arakoon-go/kvstore/startup"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// settings holds the values of etcd's flags, and the messages that reading them has produced.
type settings struct {
	flags      *flag.FlagSet
	lists      map[string][]string // the elements of each list in a configuration file
	environ    []string            // the environment, for the variables with config.VariablePrefix
	selfSigned []selfSigned        // certificates that must be created
	directory  startup.Directory   // set by prepare
	layout     recovery.Layout     // set by translate
	warnings   []string
	err        error // the first error
}

// newSettings returns the defaults of all flags.
func newSettings() *settings {
	s := &settings{flags: flag.NewFlagSet("etcd", flag.ContinueOnError), lists: map[string][]string{}}
	s.flags.SetOutput(io.Discard)
	for _, g := range groups {
		for word := range strings.FieldsSeq(g.flags) {
			name, value, _ := strings.Cut(word, "=")
			if value == "true" || value == "false" {
				s.flags.Bool(name, value == "true", "")
			} else {
				s.flags.String(name, value, "")
			}
			s.flags.Var(s.flags.Lookup(name).Value, experimental+name, "")
		}
	}
	return s
}

// parse reads a command line and an environment. The command line takes precedence, and a configuration file
// replaces both, except for the variables with config.VariablePrefix.
// The error is flag.ErrHelp if the command line asks for help.
func parse(args, environ []string) (*settings, error) {
	s := newSettings()
	s.environ = environ
	s.readEnvironment(environ)
	if err := s.flags.Parse(args); err != nil {
		return nil, err
	}
	if s.flags.NArg() > 0 {
		return nil, fmt.Errorf("%q is not a flag, and the subcommands of etcd are not supported", s.flags.Arg(0))
	}
	if !s.changed("config-file") || s.changed("version") {
		return s, nil
	}
	file, err := readFile(s.get("config-file"))
	if err != nil {
		return nil, err
	}
	file.environ = environ
	s.flags.Visit(func(f *flag.Flag) {
		if f.Name != "config-file" {
			file.warn("--%s has no effect, because --config-file replaces all flags and variables, as in etcd", f.Name)
		}
	})
	return file, nil
}

func (s *settings) readEnvironment(environ []string) {
	for _, entry := range environ {
		variable, value, _ := strings.Cut(entry, "=")
		name, isEtcd := strings.CutPrefix(variable, "ETCD_")
		name = strings.ReplaceAll(strings.ToLower(name), "_", "-")
		switch {
		case !isEtcd || value == "":
		case s.flags.Lookup(name) == nil || name == "version": // images record a release in ETCD_VERSION
			s.warn("the variable %s is unknown and has no effect", variable)
		case s.flags.Set(name, value) != nil:
			s.fail(name, "%s must be true or false", variable)
		}
	}
}

// reportUnmapped records a warning for each ignored flag, and an error for a refused flag. The messages omit
// the values, which may be passwords.
func (s *settings) reportUnmapped() {
	for _, g := range groups {
		for word := range strings.FieldsSeq(g.flags) {
			name, _, _ := strings.Cut(word, "=")
			switch {
			case !s.changed(name):
			case g.treatment == ignored:
				s.warn("--%s is ignored. %s", name, g.text)
			case g.treatment == refused:
				s.fail(name, "this setting is not supported. %s", g.text)
			}
		}
	}
}

// get returns the value of a flag, or the default if the value is empty.
func (s *settings) get(name string) string {
	f := s.flags.Lookup(name)
	return cmp.Or(f.Value.String(), f.DefValue)
}

// changed reports whether the value of a flag differs from the default.
func (s *settings) changed(name string) bool { return s.get(name) != s.flags.Lookup(name).DefValue }

// isSet reports whether a flag was given a value, even if that is the default.
func (s *settings) isSet(name string) (set bool) {
	s.flags.Visit(func(f *flag.Flag) {
		set = set || strings.TrimPrefix(f.Name, experimental) == name && f.Value.String() != ""
	})
	return set
}

// list returns the elements of a comma-separated value.
func (s *settings) list(name string) []string {
	return strings.FieldsFunc(s.get(name), func(r rune) bool { return r == ',' || r == ' ' })
}

// The method names is like list, but an element may contain spaces. In a configuration file, it may also
// contain commas.
func (s *settings) names(name string) []string {
	if elements, found := s.lists[name]; found {
		return elements
	}
	return strings.FieldsFunc(s.get(name), func(r rune) bool { return r == ',' })
}

// number returns the value of a numeric flag, or 0 if the flag is not set. A value outside the range that
// Arakoon supports is replaced by the nearest limit, with a warning.
func (s *settings) number(name string, valid config.Range) int64 {
	n, err := strconv.ParseUint(cmp.Or(s.get(name), "0"), 0, 63)
	if err != nil {
		s.fail(name, "%q is not a positive number", s.get(name))
	}
	return within(s, name, int64(n), valid.Min, valid.Max)
}

// duration is like number for a duration. unit applies to a value without a unit, and may be empty.
func (s *settings) duration(name, unit string, low, high time.Duration) time.Duration {
	d, err := time.ParseDuration(s.get(name))
	if err != nil {
		d, err = time.ParseDuration(s.get(name) + unit)
	}
	if err != nil || d < 0 {
		s.fail(name, "%q is not a duration such as 30m", s.get(name))
	}
	return within(s, name, d, low, high)
}

func within[T ~int64](s *settings, name string, value, low, high T) T {
	nearest := min(max(value, low), high)
	if value == 0 || value == nearest {
		return value
	}
	s.warn("--%s: using %v instead of %v, which is outside the supported range", name, nearest, value)
	return nearest
}

// choose returns the meaning of a flag that has a fixed set of values.
func choose[T any](s *settings, name string, meanings map[string]T) T {
	meaning, ok := meanings[s.get(name)]
	if !ok {
		s.fail(name, "%q is none of %v", s.get(name), slices.Sorted(maps.Keys(meanings)))
	}
	return meaning
}

func (s *settings) warn(format string, args ...any) {
	s.warnings = append(s.warnings, fmt.Sprintf(format, args...))
}

// fail records an error about a flag, unless there is one already.
func (s *settings) fail(name, format string, args ...any) {
	variable := "ETCD_" + strings.ToUpper(strings.ReplaceAll(name, "-", "_"))
	s.err = cmp.Or(s.err, fmt.Errorf("--%s (%s): %s", name, variable, fmt.Sprintf(format, args...)))
}

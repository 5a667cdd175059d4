package config

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/safepath"
)

// Load reads and validates a server configuration from a path or a file:// URL. It also returns
// warnings about settings that have no effect, sorted by line. Any error is an *Error.
func Load(location string) (*Config, []Warning, error) {
	f, err := Open(location)
	if err != nil {
		return nil, nil, err
	}
	return loadServer(f)
}

func loadServer(f *File) (*Config, []Warning, error) {
	l := loader{file: f}
	cfg, err := l.serverConfig()
	return cfg, l.sortedWarnings(), err
}

// LoadClient reads the subset of a configuration that clients need: the cluster ID, the TLS
// settings, the backup destination, and each node's name, addresses and ports. Every valid server
// configuration is also a valid client configuration. Unlike Load, LoadClient does not warn about
// options that the server ignores.
func LoadClient(location string) (*Config, []Warning, error) {
	f, err := Open(location)
	if err != nil {
		return nil, nil, err
	}
	l := loader{file: f, client: true}
	cfg, err := l.clientConfig()
	if err == nil {
		cfg.borrowCertificate()
	}
	return cfg, l.sortedWarnings(), err
}

// LocalPath converts a configuration location, which is a path or a file:// URL, to a path. It
// returns an *Error for any other URL scheme.
func LocalPath(location string) (string, error) {
	scheme, rest, found := strings.Cut(location, "://")
	switch {
	case !found:
		return location, nil
	case scheme == "file":
		return rest, nil
	case scheme == "etcd" || scheme == "arakoon":
		return "", &Error{File: location, Cause: "the configuration can be read from a local file only",
			Next: "save it to a file and pass that path", Code: ExitConfig}
	}
	return "", &Error{File: location, Cause: "unknown protocol:" + scheme, Next: "pass the path of a local file", Code: ExitConfig}
}

// LegacyPath is the default configuration file of the OCaml Arakoon, and the only default that is relative
// to the working directory.
const LegacyPath = "cfg/arakoon.ini"

// openFile calls open, unless path is LegacyPath and another user controls it. That user's server would
// otherwise receive the updates and the token of anyone who runs a command in this directory.
func openFile(path string, open func(string, int, os.FileMode) (*os.File, error)) (*os.File, error) {
	if path == LegacyPath {
		if _, err := os.Stat(path); err != nil {
			return nil, err
		}
		if err := safepath.Check(path); err != nil {
			return nil, fmt.Errorf("%w (to use this file anyway, specify it as ./%s)", err, path)
		}
	}
	return open(path, os.O_RDONLY, 0)
}

// Open reads and parses the configuration file at location. It checks only the syntax.
func Open(location string) (*File, error) {
	path, err := LocalPath(location)
	if err != nil {
		return nil, err
	}
	f, err := openFile(path, os.OpenFile)
	if err != nil {
		cause := err.Error()
		next := "specify the configuration file with --config"
		switch {
		case errors.Is(err, os.ErrNotExist):
			cause = "no such file"
		case errors.Is(err, os.ErrPermission):
			cause = "permission denied"
			next = "make the file readable (chmod o+r, and o+x on its parent directories), or run this command as its owner"
		}
		return nil, &Error{File: path, Cause: cause, Next: next, Code: ExitSyntax}
	}
	defer func() { _ = f.Close() }()
	return Parse(f, path)
}

// A loader converts a File to a Config, collecting warnings along the way. It keeps only the first
// error.
type loader struct {
	file     *File
	client   bool
	warnings []Warning
	err      error
}

func (l *loader) sortedWarnings() []Warning {
	sortWarnings(l.warnings)
	return l.warnings
}

func (l *loader) warn(line int, format string, args ...any) {
	w := Warning{l.file.Name, line, fmt.Sprintf(format, args...)}
	if !slices.Contains(l.warnings, w) { // some options are read twice
		l.warnings = append(l.warnings, w)
	}
}

// fail records an error, unless one has already been recorded.
func (l *loader) fail(line, code int, cause, next string) {
	if l.err == nil {
		l.err = &Error{File: l.file.Name, Line: line, Cause: cause, Next: next, Code: code}
	}
}

// missing records an error for a missing required option, using the same wording as the OCaml
// Arakoon.
func (l *loader) missing(s *Section, key string) {
	l.fail(s.Line, ExitConfig, fmt.Sprintf("missing: %s %s", s.Name, key), fmt.Sprintf("add %s = … to section [%s]", key, s.Name))
}

func (l *loader) string(s *Section, key string) string {
	e, ok := s.Lookup(key)
	if !ok {
		return ""
	}
	v, rest := parseString(e.Value)
	if strings.Trim(rest, " \t") != "" {
		l.warn(e.Line, "%s = %s: the text after the first space is ignored", key, v)
	}
	if strings.HasPrefix(v, `"`) || strings.HasPrefix(v, "'") {
		l.warn(e.Line, "%s = %s: the quotes are part of the value, so remove them", key, v)
	}
	return v
}

func (l *loader) list(s *Section, key string) []string {
	e, _ := s.Lookup(key)
	list := parseList(e.Value)
	if i := slices.IndexFunc(list, func(v string) bool { return v[0] == '#' || v[0] == ';' }); i >= 0 {
		l.fail(e.Line, ExitSyntax, fmt.Sprintf("%s: %.20q is parsed as a list element, not as a comment", key, list[i]), "put the comment on a line of its own, with # in column 1")
	}
	return list
}

// readFields stores the options of a section in the fields that the table of options specifies. It leaves the
// fields of absent options unchanged. forClients selects either the options that clients need too, or all
// others.
func (l *loader) readFields(kind SectionKind, s *Section, c *Settings, n *NodeSettings, forClients bool) {
	for _, o := range optionsOf(c, n) {
		_, present := s.Lookup(o.Key)
		if !present || o.Section != kind || o.field == nil || o.forClients != forClients {
			continue
		}
		switch o.Type {
		case TypeInt, TypeSize, TypeDuration:
			o.setNumber(l.number(s, o.Key))
		case TypeFloat:
			o.set(l.float(s, o.Key))
		case TypeBool:
			o.set(l.bool(s, o.Key))
		case TypeString:
			o.set(l.string(s, o.Key))
		case TypeList:
			o.set(l.list(s, o.Key))
		}
	}
}

// syntaxAdvice holds the next step after a malformed number of each type.
var syntaxAdvice = map[Type]string{
	TypeInt:      "write a number",
	TypeSize:     "correct the size, for example 512 MiB",
	TypeDuration: "correct the duration, for example 30s",
}

// number returns the value of an integer, size or duration option, which must be within the option's
// range. It returns 0 if the option is absent or invalid.
func (l *loader) number(s *Section, key string) int64 {
	e, ok := s.Lookup(key)
	if !ok {
		return 0
	}
	o := honouredOption(key)
	n, rest, err := o.parseNumber(e.Value)
	switch r := o.Range; {
	case err != nil:
		l.fail(e.Line, ExitSyntax, fmt.Sprintf("%s = %.40s: %v", key, e.Value, err), syntaxAdvice[o.Type])
	case n >= r.Min && n <= r.Max:
		if rest != "" && rest[0] != ' ' && rest[0] != '\t' {
			l.warn(e.Line, "%s = %d: %.20q after the number is ignored", key, n, rest)
		}
		return n
	case o.Type == TypeSize:
		l.fail(e.Line, ExitConfig, fmt.Sprintf("%s = %.40s: must be between %d and %d bytes",
			key, e.Value, r.Min, r.Max), "correct the size")
	case o.Type == TypeDuration:
		l.fail(e.Line, ExitConfig, fmt.Sprintf("%s = %.40s: must be between %v and %v",
			key, e.Value, time.Duration(r.Min), time.Duration(r.Max)), "correct the duration")
	default:
		l.fail(e.Line, ExitConfig, fmt.Sprintf("%s = %d: must be between %d and %d", key, n, r.Min, r.Max),
			"correct the number")
	}
	return 0
}

// float returns the value of a floating-point option, which must be present and within the option's range.
func (l *loader) float(s *Section, key string) float64 {
	e, _ := s.Lookup(key)
	f, _, err := parseFloat(e.Value)
	if err != nil {
		l.fail(e.Line, ExitSyntax, fmt.Sprintf("%s = %.40s: %v", key, e.Value, err), "write a number")
	} else if r := RangeOf(key); f < float64(r.Min) || f > float64(r.Max) {
		l.fail(e.Line, ExitConfig, fmt.Sprintf("%s = %v: must be between %d and %d", key, f, r.Min, r.Max),
			"correct the number")
	}
	return f
}

func (l *loader) bool(s *Section, key string) bool {
	e, ok := s.Lookup(key)
	if !ok {
		return false
	}
	b, _, err := parseBool(e.Value)
	if err != nil {
		l.fail(e.Line, ExitSyntax, fmt.Sprintf("%s = %.40s: %v", key, e.Value, err), "write true or false")
	}
	return b
}

func (l *loader) line(s *Section, key string) int {
	e, _ := s.Lookup(key)
	return e.Line
}

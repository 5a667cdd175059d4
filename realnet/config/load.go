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

// int returns the value of an integer option, which must be between low and high inclusive. It
// returns 0 if the option is absent.
func (l *loader) int(s *Section, key string, low, high int64) int64 {
	e, ok := s.Lookup(key)
	if !ok {
		return 0
	}
	n, rest, err := parseInt(e.Value)
	if err != nil {
		l.fail(e.Line, ExitSyntax, fmt.Sprintf("%s = %.40s: %v", key, e.Value, err), "write a number")
		return 0
	}
	if n < low || n > high {
		l.fail(e.Line, ExitConfig, fmt.Sprintf("%s = %d: must be between %d and %d", key, n, low, high), "correct the number")
		return 0
	}
	if rest != "" && rest[0] != ' ' && rest[0] != '\t' {
		l.warn(e.Line, "%s = %d: %.20q after the number is ignored", key, n, rest)
	}
	return n
}

// size returns the value of a size option, which must be between low and high bytes inclusive. It
// returns dflt if the option is absent.
func (l *loader) size(s *Section, key string, low, high, dflt int64) int64 {
	e, ok := s.Lookup(key)
	if !ok {
		return dflt
	}
	n, err := parseSize(e.Value)
	if err != nil {
		l.fail(e.Line, ExitSyntax, fmt.Sprintf("%s = %.40s: %v", key, e.Value, err), "correct the size, for example 512 MiB")
		return dflt
	}
	if n < low || n > high {
		l.fail(e.Line, ExitConfig, fmt.Sprintf("%s = %.40s: must be between %d and %d bytes", key, e.Value, low, high), "correct the size")
	}
	return n
}

// duration returns the value of a duration option, which must be between low and high inclusive. It
// returns 0 if the option is absent.
func (l *loader) duration(s *Section, key string, low, high time.Duration) time.Duration {
	e, ok := s.Lookup(key)
	if !ok {
		return 0
	}
	d, err := parseDuration(e.Value)
	if err != nil {
		l.fail(e.Line, ExitSyntax, fmt.Sprintf("%s = %.40s: %v", key, e.Value, err), "correct the duration, for example 30s")
		return 0
	}
	if d < low || d > high {
		l.fail(e.Line, ExitConfig, fmt.Sprintf("%s = %.40s: must be between %v and %v", key, e.Value, low, high), "correct the duration")
	}
	return d
}

// factor returns the value of a floating-point option, which must be between 0 and 1000. It returns
// 0 if the option is absent.
func (l *loader) factor(s *Section, key string) float64 {
	e, ok := s.Lookup(key)
	if !ok {
		return 0
	}
	f, _, err := parseFloat(e.Value)
	if err != nil {
		l.fail(e.Line, ExitSyntax, fmt.Sprintf("%s = %.40s: %v", key, e.Value, err), "write a number")
	} else if f < 0 || f > 1000 {
		l.fail(e.Line, ExitConfig, fmt.Sprintf("%s = %v: must be between 0 and 1000", key, f), "correct the number")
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

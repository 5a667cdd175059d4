package legacy

import (
	"cmp"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/internal/configfile"
	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/legacybench"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// Invocation is a parsed legacy command line.
type Invocation struct {
	action                          string // name of the action option, or "" if there is none
	args                            []string
	config                          string
	left, right                     client.Bound
	maxResults                      int
	value                           client.Option
	dumpValues                      bool
	daemonize, catchUpOnly, autofix bool
	sourceNode                      string
	without                         []string
	force, inPlace, allowStale      bool
	benchmark                       legacybench.Options
	tls                             certs.Paths
	tlsVersion                      uint16 // minimum TLS version, or 0 to use the configured one
}

// Parse parses a legacy command line from left to right. Each option is directly followed by
// its arguments. If there are several actions, the last one is used.
func Parse(args []string) (*Invocation, error) {
	call := &Invocation{config: configfile.LegacyPath, left: client.Open(), right: client.Open(), maxResults: 100}
	for len(args) > 0 {
		name := args[0]
		args = args[1:]
		o := FindOption(name)
		if o == nil && name == "--help" {
			o = FindOption("-help")
		}
		switch {
		case o == nil && name != "" && name[0] == '-':
			return nil, term.UsageErrorf("unknown option '%s'.", name)
		case o == nil:
			return nil, term.UsageErrorf("unexpected argument '%s': a command name must be the first argument.", name)
		case o.Unsupported:
			return nil, term.UsageErrorf("option '%s' is %s.", name, o.unsupportedText())
		case len(args) < len(o.args):
			return nil, term.UsageErrorf("option '%s' needs an argument.", name)
		}
		given := args[:len(o.args)]
		args = args[len(o.args):]
		if err := call.applyOption(o, given); err != nil {
			return nil, err
		}
	}
	return call, nil
}

// unsupportedText returns the explanation for an unsupported option, including its alternative.
func (o *Option) unsupportedText() string {
	return "not supported by this version: " + o.Hint
}

// applyOption validates the arguments of o and records the option in c.
func (c *Invocation) applyOption(o *Option, args []string) error {
	for i, kind := range o.args {
		if _, err := strconv.Atoi(args[i]); kind == argInt && err != nil {
			return term.UsageErrorf("wrong argument '%s'; option '%s' expects an integer.", args[i], o.Name)
		}
	}
	if o.action {
		c.action = o.Name
		c.args = args
		return nil
	}
	switch o.Name {
	case "-config":
		c.config = args[0]
	case "-left":
		c.left = client.Including(args[0])
	case "-right":
		c.right = client.Excluding(args[0])
	case "-max_results":
		c.maxResults, _ = strconv.Atoi(args[0]) // validated above
	case "-value":
		c.value = client.Some([]byte(args[0]))
	case "-dump-values":
		c.dumpValues = true
	case "-tls-ca-cert":
		c.tls.CA = args[0]
	case "-tls-cert":
		c.tls.Cert = args[0]
	case "-tls-key":
		c.tls.Key = args[0]
	case "-tls-version":
		var ok bool
		c.tlsVersion, ok = certs.ParseVersion(args[0])
		if !ok {
			return term.UsageErrorf("wrong argument '%s'; option '%s' expects one of: 1.0 1.1 1.2 1.3.", args[0], o.Name)
		}
	default:
		c.applyToolOption(o.Name, args)
	}
	return nil
}

// applyToolOption records a modifier of --node, --inject-as-head, --backup-db or --benchmark.
func (c *Invocation) applyToolOption(name string, args []string) {
	b := &c.benchmark
	switches := map[string]*bool{"-start": new(bool), "-daemonize": &c.daemonize, "-catchup-only": &c.catchUpOnly, "-autofix": &c.autofix,
		"--force": &c.force, "--inplace": &c.inPlace, "--allow-stale": &c.allowStale}
	numbers := map[string]*int{"-max_n": &b.Keys, "-key_size": &b.KeyBytes, "-value_size": &b.ValueBytes, "-tx_size": &b.Batch, "-n_clients": &b.Clients}
	switch {
	case switches[name] != nil:
		*switches[name] = true
	case numbers[name] != nil:
		*numbers[name], _ = strconv.Atoi(args[0]) // validated by applyOption
	case name == "-source-node":
		c.sourceNode = args[0]
	case name == "--bootstrap-without":
		c.without = append(c.without, strings.Split(args[0], ",")...)
	case name == "-scenario":
		b.Scenario = args[0]
	default:
		panic("arakoon: unhandled modifier " + name)
	}
}

// number returns the action's k-th argument, which must be of kind argInt.
func (c *Invocation) number(k int) int {
	n, _ := strconv.Atoi(c.args[k]) // validated by applyOption
	return n
}

// overrideTLS overrides the TLS settings of cfg with those given on the command line.
func (c *Invocation) overrideTLS(cfg *config.Config) error {
	cfg.TLS.Protocol.MinVersion = cmp.Or(c.tlsVersion, cfg.TLS.Protocol.MinVersion)
	return connect.OverrideTLS(cfg, c.tls)
}

// printArakoonUsage prints the list of legacy options, for -help and after a usage error.
func printArakoonUsage(w io.Writer) {
	fmt.Fprintln(w, "usage: arakoon --<action> <arguments> -<modifier> <argument>: options are processed from left to right, and the last action is used")
	for _, o := range Options {
		if !o.Unsupported {
			fmt.Fprintf(w, "  %s %s\n", o.Name, o.Help)
		}
	}
	fmt.Fprintln(w, "For the commands of this version, run: arakoon help")
}

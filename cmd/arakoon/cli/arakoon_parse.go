package cli

import (
	"cmp"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/configfile"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/legacybench"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// arakoonInvocation is what Arakoon's own arguments ask for.
type arakoonInvocation struct {
	action                          string // name of the option; "" if none
	args                            []string
	config                          string
	left                            string
	right                           string
	hasLeft                         bool
	hasRight                        bool
	maxResults                      int
	value                           string
	hasValue                        bool
	dumpValues                      bool
	daemonize, catchUpOnly, autofix bool
	sourceNode                      string
	without                         []string
	force, inPlace                  bool
	benchmark                       legacybench.Options
	tls                             certs.Paths
	tlsVersion                      uint16 // the lowest; 0: the configuration's
}

// parseArakoon processes Arakoon's own arguments from left to right: the last
// action counts, the arguments of an option follow it directly.
func parseArakoon(args []string) (*arakoonInvocation, error) {
	call := &arakoonInvocation{config: configfile.Arakoons, maxResults: 100}
	for len(args) > 0 {
		name := args[0]
		args = args[1:]
		o := findArakoonOption(name)
		if o == nil && name == "--help" {
			o = findArakoonOption("-help")
		}
		switch {
		case o == nil && name != "" && name[0] == '-':
			return nil, &usageError{fmt.Sprintf("unknown option '%s'.", name)}
		case o == nil:
			return nil, &usageError{fmt.Sprintf("unexpected argument '%s': the verbs without dashes stand first.", name)}
		case o.missing:
			return nil, &usageError{fmt.Sprintf("option '%s' is %s.", name, o.missingText())}
		case len(args) < len(o.args):
			return nil, &usageError{fmt.Sprintf("option '%s' needs an argument.", name)}
		}
		given := args[:len(o.args)]
		args = args[len(o.args):]
		if err := call.applyOption(o, given); err != nil {
			return nil, err
		}
	}
	return call, nil
}

// missingText says that the option is not offered, and what to use instead.
func (o *arakoonOption) missingText() string {
	return "not offered by this version: " + o.hint
}

// applyOption applies one option.
func (c *arakoonInvocation) applyOption(o *arakoonOption, args []string) error {
	for i, kind := range o.args {
		if _, err := strconv.Atoi(args[i]); kind == argInt && err != nil {
			return &usageError{fmt.Sprintf("wrong argument '%s'; option '%s' expects an integer.", args[i], o.name)}
		}
	}
	if o.action {
		c.action = o.name
		c.args = args
		return nil
	}
	switch o.name {
	case "-config":
		c.config = args[0]
	case "-left":
		c.left = args[0]
		c.hasLeft = true
	case "-right":
		c.right = args[0]
		c.hasRight = true
	case "-max_results":
		c.maxResults, _ = strconv.Atoi(args[0]) // checked above
	case "-value":
		c.value = args[0]
		c.hasValue = true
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
			return &usageError{fmt.Sprintf("wrong argument '%s'; option '%s' expects one of: 1.0 1.1 1.2 1.3.", args[0], o.name)}
		}
	default:
		c.applyToolOption(o.name, args)
	}
	return nil
}

// applyToolOption applies a modifier of a node, of --inject-as-head or of --benchmark.
func (c *arakoonInvocation) applyToolOption(name string, args []string) {
	b := &c.benchmark
	switches := map[string]*bool{"-start": new(bool), "-daemonize": &c.daemonize, "-catchup-only": &c.catchUpOnly, "-autofix": &c.autofix,
		"--force": &c.force, "--inplace": &c.inPlace}
	numbers := map[string]*int{"-max_n": &b.Keys, "-key_size": &b.KeyBytes, "-value_size": &b.ValueBytes, "-tx_size": &b.Batch, "-n_clients": &b.Clients}
	switch {
	case switches[name] != nil:
		*switches[name] = true
	case numbers[name] != nil:
		*numbers[name], _ = strconv.Atoi(args[0]) // applyOption has checked it
	case name == "-source-node":
		c.sourceNode = args[0]
	case name == "--bootstrap-without":
		c.without = append(c.without, strings.Split(args[0], ",")...)
	case name == "-scenario":
		b.Scenario = args[0]
	default:
		panic("arakoon: a modifier without a meaning: " + name)
	}
}

// number returns an argument of the action that is of kind argInt.
func (c *arakoonInvocation) number(k int) int {
	n, _ := strconv.Atoi(c.args[k]) // applyOption has checked it
	return n
}

// overrideTLS puts the options about TLS in place of the configuration's.
func (c *arakoonInvocation) overrideTLS(cfg *config.Config) error {
	cfg.TLS.Protocol.MinVersion = cmp.Or(c.tlsVersion, cfg.TLS.Protocol.MinVersion)
	return overrideTLS(cfg, c.tls)
}

// printArakoonUsage prints the list of options, as -help and a wrong usage do.
func printArakoonUsage(w io.Writer) {
	fmt.Fprintln(w, "usage: arakoon --<action> <arguments> -<modifier> <argument>: options are processed from left to right, the last action counts")
	for _, o := range arakoonOptions {
		if !o.missing {
			fmt.Fprintf(w, "  %s %s\n", o.name, o.help)
		}
	}
	fmt.Fprintln(w, "The verbs of this version: arakoon help")
}

package cli

import (
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// formerNames maps commands of release 0.2.0 to the words that replace them. The arguments, flags and
// output are unchanged. No key may be the beginning of another. A former command with arguments or
// output of its own is a hidden command instead.
var formerNames = map[string]string{
	"bench":                    "cluster bench",
	"bundle":                   "config bundle",
	"cluster locality restore": "cluster locality --restore",
	"cluster locality show":    "cluster locality",
	"cluster locality waive":   "cluster locality --waive",
	"cluster prove":            "cluster check-datacentre",
	"cluster status":           "status",
	"delete-prefix":            "delete --prefix",
	"drop-master":              "cluster master --release",
	"feature enable":           "cluster features --enable",
	"feature list":             "cluster features",
	"feature ls":               "cluster features",
	"import":                   "cluster import",
	"log dump":                 "node inspect log --dump",
	"log list":                 "node inspect log",
	"log ls":                   "node inspect log",
	"log verify":               "node inspect log --verify",
	"master move":              "cluster master --move",
	"master release":           "cluster master --release",
	"master show":              "cluster master",
	"node checkpoint":          "node collapse --checkpoint-only",
	"node spare":               "node can-stop",
	"prefix":                   "list",
	"range":                    "list --range",
	"role grant":               "user role",
	"role revoke":              "user role --revoke",
	"store check":              "node inspect store --verify",
	"store dump":               "node inspect store --dump",
	"store stat":               "node inspect store",
	"ui":                       "status --web",
	"who-master":               "cluster master",
}

// replaceFormerName returns args with the former name of a command replaced by the current one.
//
// Flags may precede each word of the name. Like cobra, the function assumes that such a flag has a
// value unless it is a global boolean flag.
func replaceFormerName(args []string, global *pflag.FlagSet) []string {
	var name, flags []string
	expectValue := false
	for i, arg := range args {
		if expectValue || strings.HasPrefix(arg, "-") {
			flags = append(flags, arg)
			expectValue = !expectValue && precedesValue(arg, global)
			continue
		}
		name = append(name, arg)
		former, isHelp := strings.CutPrefix(strings.Join(name, " "), "help ")
		switch current := strings.Fields(formerNames[former]); {
		case len(current) > 0 && isHelp:
			return append(current, "--help")
		case len(current) > 0:
			return slices.Concat(current, flags, args[i+1:])
		}
	}
	return args
}

// precedesValue reports whether the argument after flag is the flag's value.
func precedesValue(flag string, global *pflag.FlagSet) bool {
	name, isLong := strings.CutPrefix(flag, "--")
	if f := global.Lookup(name); f != nil {
		return f.NoOptDefVal == ""
	}
	return isLong && !strings.Contains(name, "=") || len(flag) == len("-o")
}

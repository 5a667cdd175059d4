package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNames_EachRuleCanFail(t *testing.T) {
	for rule, body := range map[string]string{
		"words":       "func mayStand() {}",
		"fields":      "type a struct{ b struct{ at int } }",
		"uncommented": "func Open() {}",
		"who":         "// Who asks waits.\nfunc ask() {}",
		"ambiguous":   "type a struct{ held int }\ntype b struct{ Held int }\nfunc held() {}",
	} {
		check := func(file string) []finding {
			s := snippet(t, file, "package p\n"+body)
			return append(checkNames(s), checkMeanings([]*source{s})...)
		}
		require.Equal(t, 1, count(check("core/a.go"), rule), rule)
		require.Empty(t, check("sim/a.go"))
	}
}

package auth

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

func grant(role command.Role, prefix string) command.Grant {
	return command.Grant{Role: role, Prefix: prefix}
}

// after returns the policy after changes by root.
func after(t require.TestingT, p *Policy, changes ...command.UserChange) *Policy {
	for _, c := range changes {
		var err error
		p, err = p.Apply("root", c)
		require.NoError(t, err)
	}
	return p
}

// withAlice returns a policy of root, which is admin on all keys, and alice with the grants.
func withAlice(t require.TestingT, grants ...command.Grant) *Policy {
	p := after(t, nil, command.AddUser{Name: "root"}, command.AddUser{Name: "alice"})
	for _, g := range grants {
		p = after(t, p, command.GrantRole{User: "alice", Grant: g})
	}
	return p
}

func check(p *Policy, user string, asked any) error {
	if u, ok := asked.(command.Update); ok {
		return p.CheckUpdate(user, u)
	}
	return p.CheckQuery(user, asked.(command.Query))
}

func sequence(steps ...command.Update) command.Update { return command.Sequence{Updates: steps} }

// commandsOn returns all commands on a key or prefix, by the role that they need. Those with
// several keys begin with "a/".
func commandsOn(k string) map[command.Role][]any {
	first, last := command.PrefixBounds(k)
	return map[command.Role][]any{
		command.RoleRead: {command.Get{Key: k}, command.Exists{Key: k}, command.MultiGet{Keys: []string{"a/", k}}, command.MultiGetOption{Keys: []string{"a/", k}},
			command.Assert{Key: k}, command.QueryAs{Query: command.Assert{Key: k}}, command.AssertExists{Key: k}, command.QueryAs{Query: command.AssertExists{Key: k}},
			command.AssertRange{Prefix: k}, command.PrefixKeys{Prefix: k}, command.Range{First: first, Last: last},
			command.RangeEntries{First: first, Last: last}, command.RevRangeEntries{High: last, Low: first}},
		command.RoleWrite: {command.Set{Key: k}, command.Delete{Key: k}, command.Confirm{Key: k}, command.TestAndSet{Key: k}, command.Replace{Key: k},
			command.DeletePrefix{Prefix: k}, command.UpdateAs{User: "root", Update: command.Set{Key: k}},
			sequence(command.Set{Key: "a/"}, command.Set{Key: k}, command.Nop{}), sequence(command.Nop{}, sequence(command.Nop{}, command.Delete{Key: k}))},
		command.RoleAdmin: {command.GrantRole{Grant: grant(command.RoleRead, k)}, command.RevokeRole{Grant: grant(command.RoleRead, k)}},
	}
}

func TestCheck_EachCommandNeedsItsRole(t *testing.T) {
	for has := command.RoleRead; has <= command.RoleAdmin; has++ {
		p := withAlice(t, grant(has, "a/"))
		for _, k := range []string{"a/", "a/x", "a", "b/x", ""} {
			for needs, all := range commandsOn(k) {
				for _, asked := range all {
					err := check(p, "alice", asked)
					if has >= needs && strings.HasPrefix(k, "a/") {
						require.NoError(t, err, "%v: %#v", has, asked)
					} else {
						require.ErrorContains(t, err, fmt.Sprintf("denied: alice lacks the role %v on ", needs), "%v: %#v", has, asked)
					}
					require.NoError(t, check(p, "root", asked))
					require.NoError(t, check(nil, "bob", asked))
					require.ErrorContains(t, check(p, "bob", asked), "denied: bob is not a known user")
				}
			}
		}
	}
}

func TestCheck_DenialsNameTheMissingRole(t *testing.T) {
	p := withAlice(t, grant(command.RoleAdmin, "a/"))
	for _, c := range []struct {
		user  string
		asked any
		want  string
	}{
		{"alice", command.Set{Key: "secret/x"}, `alice lacks the role write on "secret/x"`},
		{"alice", command.Get{Key: strings.Repeat("k", 5000)}, `alice lacks the role read on "` + strings.Repeat("k", 100) + `"...`},
		{"alice", command.KeyCount{}, "alice lacks the role read on all keys"},
		{"alice", command.UserFunction{}, "alice lacks the role write on all keys"},
		{"alice", command.AddUser{Name: "bob"}, "alice lacks the role admin on all keys"},
		{"alice", command.RemoveUser{Name: "alice"}, "alice lacks the role admin on all keys"},
		{"alice", command.SetToken{User: "root"}, "alice lacks the role admin on all keys"},
		{"alice", command.Range{First: command.Open(), Last: command.Open()}, "alice lacks the role read on all keys"},
		{"alice", command.Range{First: command.Including("a/"), Last: command.Open()}, `alice lacks the role read on the range from "a/" to the last key`},
		{"bob", command.Get{Key: "k"}, `bob is not a known user and lacks the role read on "k"`},
		{"bob", command.Nop{}, "bob is not a known user and has no role"},
		{"bob", sequence(), "bob is not a known user and has no role"},
		{"bob", command.SetToken{User: "bob"}, "bob is not a known user and has no role"},
		{"b\n", command.ListUsers{}, `"b\n" is not a known user and has no role`},
	} {
		require.Equal(t, &command.Error{Code: command.CodeDenied, Message: c.want}, check(p, c.user, c.asked))
	}
	require.NoError(t, p.Require("alice", grant(command.RoleWrite, "a/b")))
	require.EqualError(t, p.Require("alice", grant(command.RoleRead, "")), "denied: alice lacks the role read on all keys")
}

// words returns all strings of up to n bytes of the alphabet.
func words(alphabet string, n int) []string {
	all := []string{""}
	for i := 0; len(all[i]) < n; i++ {
		for k := range len(alphabet) {
			all = append(all, all[i]+alphabet[k:k+1])
		}
	}
	return all
}

// Prefixes and bounds are short, and the keys that are tried are longer and have the neighbouring
// bytes too. So every range that reaches beyond a prefix has such a key outside.
func TestCheck_AgreesWithTryingAllKeys(t *testing.T) {
	keys, short := words("\x00\x01\x02\xfe\xff", 3), rapid.SampledFrom(words("\x00\x01\xff", 2))
	anyGrant := rapid.Custom(func(t *rapid.T) command.Grant {
		return grant(command.Role(rapid.IntRange(1, 3).Draw(t, "role")), short.Draw(t, "prefix"))
	})
	bounds := []command.Bound{command.Open(), {}}
	for _, k := range words("\x00\x01\xff", 2) {
		bounds = append(bounds, command.Including(k), command.Excluding(k))
	}
	inside := map[command.Range][]string{}
	for _, first := range bounds {
		for _, last := range bounds {
			outside := func(k string) bool { return !first.AdmitsAsLower(k) || !last.AdmitsAsUpper(k) }
			inside[command.Range{First: first, Last: last}] = slices.DeleteFunc(slices.Clone(keys), outside)
		}
	}
	rapid.Check(t, func(t *rapid.T) {
		grants := rapid.SliceOfNDistinct(anyGrant, 1, 5, func(g command.Grant) string { return g.Prefix }).Draw(t, "grants")
		p := withAlice(t, grants...)
		oneCovers := func(role command.Role, keys ...string) bool {
			return len(keys) == 0 || slices.ContainsFunc(grants, func(g command.Grant) bool {
				return g.Role >= role && !slices.ContainsFunc(keys, func(k string) bool { return !strings.HasPrefix(k, g.Prefix) })
			})
		}
		agrees := func(asked any, want bool) {
			if err := check(p, "alice", asked); want != (err == nil) {
				t.Fatalf("%#v: %v", asked, err)
			}
		}
		for _, k := range keys {
			agrees(command.Get{Key: k}, oneCovers(command.RoleRead, k))
			agrees(command.Set{Key: k}, oneCovers(command.RoleWrite, k))
		}
		for r, keys := range inside {
			agrees(r, oneCovers(command.RoleRead, keys...))
		}
	})
}

func TestCheck_AllowedPointCommandsAllocateNothing(t *testing.T) {
	p := withAlice(t, grant(command.RoleWrite, "a/"))
	var u command.Update = command.Set{Key: "a/x"}
	var q command.Query = command.Get{Key: "a/x"}
	require.Zero(t, testing.AllocsPerRun(10, func() {
		if p.CheckUpdate("alice", u) != nil || p.CheckQuery("alice", q) != nil {
			t.Fail()
		}
	}))
}

func BenchmarkLongSequenceManyGrants(b *testing.B) {
	var grants []command.Grant
	var steps []command.Update
	for i := range command.MaxSteps {
		key := fmt.Sprintf("%04d", i%8000)
		if steps = append(steps, command.Set{Key: key}); i < 8000 {
			grants = append(grants, grant(command.RoleWrite, key))
		}
	}
	p := &Policy{}
	p.setUser(user{name: "alice", grants: grants})
	u := sequence(steps...)
	for b.Loop() {
		require.NoError(b, p.CheckUpdate("alice", u))
	}
}

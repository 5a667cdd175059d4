package main

import (
	"go/ast"
	"go/token"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// The rules for the names and comments of production code. Local variables are left out: their
// meaning is in sight.

// production are the folders of what a server or its client runs, less notProduction.
var (
	production    = []string{"core", "kvstore", "realnet", "cmd/arakoon"}
	notProduction = []string{"core/disk/simdisk", "core/disk/disktest", "kvstore/tree/treetest", "realnet/nettest"}
)

// ambiguous are names that have stood for many things. Each declaration of one counts as a
// meaning of its own, unless meanings lists it.
var ambiguous = strings.Fields(`mark marks room hold held holds judge verdict look giveup install installed raise
	layer cell active take add note space admin export frame source cursor pair call tally
	at over above after from out own gone lost`)

const maxMeanings = 2

// meanings lists declarations that share a name because they mean the same: "package.Type" for a
// field or method, "package" for the rest.
var meanings = []struct{ name, meaning, owners string }{
	{"add", "put into a collection", "client.Sequence cluster.Cluster core.Import guard.Admission kvstore.emptyRanges kvstore.snapshotImport route.Table tlog.cache tlog.index tlog.queue tree.Builder tree.allocator tree.branchBuilder tree.leafBuilder"},
	{"add", "sum", "core.Time latency.Window tree.Digest"},
	{"admin", "the admin port", "ini.TLS realnet.Server realnet.TLS realnet.listeners"},
	{"after", "behind this key", "client.Span core.Import core.SnapshotChunk core.SnapshotFetch kvstore.snapshotImport"},
	{"call", "a client's request in flight", "client service"},
	{"cursor", "iterator over keys", "kvstore tree tree.Root"},
	{"cursor", "how far a watcher has been told", "revised.Watcher service.watcher"},
	{"export", "a checkpoint that is read for a peer", "core core.StateMachine kvstore kvstore.Store"},
	{"frame", "unit on the network", "client.call client.request"},
	{"from", "first instance of a range", "core.Accept core.Change core.Feed core.Fetch core.PreVote core.Prepare core.Promise core.election replica.feedProgress replica.replay tlog.ReadJob"},
	{"from", "sender", "core.Envelope core.Event core.SnapshotSource core.leap handshake.Hello replica.InstallStatus"},
	{"install", "putting a snapshot in place", "core.Effects replica.Status"},
	{"installed", "came by a snapshot", "admin.SnapshotPage core core.StateMachine kvstore.Store tlog.Options tree.Meta"},
	{"note", "remark for people", "client.Member"},
	{"source", "node that data comes from", "client.Membership core.learner prove replica.installer"},
	{"space", "free disk space", "osdisk osdisk.Disk realnet.spaceReporter replica.Replica tlog tlog.Log"},
	{"take", "next bytes of a byte reader", "le.Reader wire.replyReader wire.stepReader"},
	{"take", "what was counted since the last time", "latency.Recorder latency.shard"},
	{"verdict", "the result of comparing digests", "core core.Node core.digestTable replica.Replica replica.Status"},
}

// replaced are words that no name has in it, since the field has another.
var replaced = map[string]string{
	"instant": "time", "stand": "campaign", "stands": "campaigns", "stander": "electable", "standers": "electable",
	"heir": "progress", "heirs": "progress", "vain": "failed, silent", "farewell": "release notice", "bye": "release notice",
	"lift": "ballot bump", "seal": "sync marker", "sealed": "sync marker", "frozen": "immutable", "account": "recovery", "sight": "fingerprint",
	"most": "max", "least": "min", "ticket": "request id", "tickets": "request ids", "room": "slots, quota, space, buffer",
}

// vagueFields say nothing of what a field holds.
var vagueFields = []string{"at", "over", "out", "own"}

func (s *source) isProduction() bool {
	within := func(dir string) bool { return strings.HasPrefix(s.Path, dir+"/") }
	return s.AST != nil && !s.isTest() && slices.ContainsFunc(production, within) && !slices.ContainsFunc(notProduction, within)
}

// declaration is a name of a package, or of a field or method of one of its types.
type declaration struct {
	*ast.Ident
	source    *source
	owner     string // the type of a field or method
	member    bool   // it stands within that type's declaration
	field     bool
	commented bool
}

func (d declaration) place() string {
	return strings.TrimSuffix(d.source.AST.Name.Name+"."+d.owner, ".")
}

func (s *source) declarations() (all []declaration) {
	for _, decl := range s.AST.Decls {
		switch d := decl.(type) {
		case *ast.FuncDecl:
			all = append(all, declaration{Ident: d.Name, source: s, owner: receiverOf(d), commented: d.Doc != nil})
		case *ast.GenDecl:
			for _, spec := range d.Specs {
				all = append(all, s.specified(spec, d.Doc != nil)...)
			}
		}
	}
	return all
}

func (s *source) specified(spec ast.Spec, commented bool) (all []declaration) {
	switch spec := spec.(type) {
	case *ast.ValueSpec:
		for _, name := range spec.Names {
			all = append(all, declaration{Ident: name, source: s, commented: commented || spec.Doc != nil || spec.Comment != nil})
		}
	case *ast.TypeSpec:
		all = append(s.members(spec), declaration{Ident: spec.Name, source: s, commented: commented || spec.Doc != nil})
	}
	return all
}

func (s *source) members(spec *ast.TypeSpec) (all []declaration) {
	_, isInterface := spec.Type.(*ast.InterfaceType)
	ast.Inspect(spec.Type, func(n ast.Node) bool {
		if f, ok := n.(*ast.Field); ok {
			for _, name := range f.Names {
				all = append(all, declaration{Ident: name, source: s, owner: spec.Name.Name, member: true, field: !isInterface})
			}
		}
		_, parameters := n.(*ast.FuncType)
		return !parameters
	})
	return all
}

func receiverOf(f *ast.FuncDecl) string {
	if f.Recv != nil {
		for n := range ast.Preorder(f.Recv.List[0].Type) {
			if name, ok := n.(*ast.Ident); ok {
				return name.Name
			}
		}
	}
	return ""
}

var wordOfName = regexp.MustCompile(`[A-Z]?[a-z]+`)

// checkNames holds the declarations of one file against the rules that need no other.
func checkNames(s *source) (all []finding) {
	if !s.isProduction() {
		return nil
	}
	for _, d := range s.declarations() {
		for _, w := range wordOfName.FindAllString(d.Name, -1) {
			if instead, ok := replaced[strings.ToLower(w)]; ok {
				all = append(all, s.at(d.Pos(), "words", "%s.%s: say %s", d.place(), d.Name, instead)...)
			}
		}
		if d.field && slices.Contains(vagueFields, strings.ToLower(d.Name)) {
			all = append(all, s.at(d.Pos(), "fields", "%s.%s: name what it holds", d.place(), d.Name)...)
		}
		if d.IsExported() && !d.member && !d.commented && (d.owner == "" || token.IsExported(d.owner)) {
			all = append(all, s.at(d.Pos(), "uncommented", "%s.%s is exported and has no comment", d.place(), d.Name)...)
		}
	}
	return append(all, checkWho(s)...)
}

var who = word(`who|whoever|whom`)

// checkWho wants a noun: no program can tell "who asks waits" from "says who leads", so both go.
func checkWho(s *source) (all []finding) {
	for _, line := range s.prose() {
		if m := who.FindString(quotedNames.ReplaceAllString(line.text, "")); m != "" {
			all = append(all, finding{s.Path, line.number, "who", m + ": say a node that, a caller that, which node"})
		}
	}
	return all
}

// checkMeanings reports each ambiguous name that has too many meanings.
func checkMeanings(tree []*source) (all []finding) {
	uses := map[string]map[string]declaration{}
	for _, name := range ambiguous {
		uses[name] = map[string]declaration{}
	}
	for _, s := range slices.DeleteFunc(slices.Clone(tree), func(s *source) bool { return !s.isProduction() }) {
		for _, d := range s.declarations() {
			if byMeaning := uses[strings.ToLower(d.Name)]; byMeaning != nil {
				byMeaning[d.meaning()] = d
			}
		}
	}
	for _, name := range ambiguous {
		if found := slices.Sorted(maps.Keys(uses[name])); len(found) > maxMeanings {
			d := uses[name][found[0]]
			all = append(all, d.source.at(d.Pos(), "ambiguous", "%s has %d meanings: %s", name, len(found), strings.Join(found, ", "))...)
		}
	}
	return all
}

func (d declaration) meaning() string {
	for _, m := range meanings {
		if strings.EqualFold(m.name, d.Name) && slices.Contains(strings.Fields(m.owners), d.place()) {
			return `"` + m.meaning + `"`
		}
	}
	return d.place() + "." + d.Name
}

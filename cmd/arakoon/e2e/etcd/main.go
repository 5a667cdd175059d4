// Command judge runs public test suites against any store that speaks etcd's API:
// nobody who wrote the store wrote the tests.
//
//	judge apiserver   how Kubernetes' API server stores its objects (k8s.io/apiserver)
//	judge cacher      its cache above that
//	judge common      etcd's own end-to-end tests (go.etcd.io/etcd/tests/v3)
//
// Which store: package target. The suites come from the Go module cache. One package
// of each starts servers; a copy below bin/ has one of ours (_swap/) in its place.
package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// suite is a package of tests in a module of somebody else.
type suite struct {
	module string
	tests  string            // the package
	drop   []string          // files of it that go
	swap   map[string]string // ours, and where they go
	never  string            // tests that want several stores at once
	needs  string            // tests that count from revision 1, or leave more behind than keys
}

var suites = map[string]suite{
	"apiserver": {
		module: "k8s.io/apiserver", tests: "pkg/storage/etcd3",
		swap:  map[string]string{"testserver/testserver.go": "pkg/storage/etcd3/testserver/test_server.go"},
		needs: "TestTooLargeResourceVersionErrorForWatchList|TestWatch/RangeStream/WatchSemantics/RV=1$",
	},
	"cacher": {
		module: "k8s.io/apiserver", tests: "pkg/storage/cacher",
		swap:  map[string]string{"testserver/testserver.go": "pkg/storage/etcd3/testserver/test_server.go"},
		never: "TestLists$",
	},
	"common": {
		module: "go.etcd.io/etcd/tests/v3", tests: "common",
		drop: []string{"common/e2e_test.go", "common/integration_test.go", "common/unit_test.go"},
		swap: map[string]string{"common/external_test.go": "common/external_test.go",
			"integration/clientof.go": "framework/integration/clientof.go"},
		needs: "TestCompact|TestDefragOnline|TestVerifyHashKV|TestWatch|TestMember|TestUser|TestRole|Auth",
	},
}

// build is where the suites are copied to and compiled, and where their logs go.
const build = "../../../bin/etcd-judge"

func main() {
	run := flag.String("run", "", "only tests whose names match")
	flag.Usage = func() {
		fmt.Fprintln(os.Stderr, "judge [-run REGEXP] apiserver|cacher|common")
		flag.PrintDefaults()
	}
	flag.Parse()
	s, ok := suites[flag.Arg(0)]
	if !ok || flag.NArg() != 1 {
		flag.Usage()
		os.Exit(2)
	}
	if err := judge(flag.Arg(0), s, *run); err != nil {
		fmt.Fprintln(os.Stderr, "judge:", err)
		os.Exit(1)
	}
}

func judge(name string, s suite, run string) error {
	program, err := s.compile(name)
	if err != nil {
		return err
	}
	args := []string{"-test.v", "-test.parallel=8", "-test.timeout=30m", "-test.run=" + run}
	skip := s.never
	if os.Getenv("JUDGE_HOOK") == "" {
		skip = strings.Trim(skip+"|"+s.needs, "|")
	}
	if skip != "" {
		args = append(args, "-test.skip="+skip)
	}
	results, err := s.execute(name, program, args)
	if err != nil {
		return err
	}
	return results.report()
}

// compile builds the suite's tests with our files in their places.
func (s suite) compile(name string) (program string, err error) {
	program, err = filepath.Abs(filepath.Join(build, name+".test"))
	if err != nil {
		return "", err
	}
	dir := s.dir()
	if err := s.copy(dir); err != nil {
		return "", err
	}
	mod := filepath.Join(build, name+".mod")
	for from, to := range map[string]string{"go.mod": mod, "go.sum": filepath.Join(build, name+".sum")} {
		if err := copyFile(from, to); err != nil {
			return "", err
		}
	}
	if err := goTool("mod", "edit", "-replace="+s.module+"="+dir, mod); err != nil {
		return "", err
	}
	return program, goTool("test", "-mod=mod", "-modfile="+mod, "-vet=off", "-c", "-o", program, s.module+"/"+s.tests)
}

// dir is where the module is copied to. Suites of one module share it, and so what is compiled of it.
func (s suite) dir() string { return filepath.Join(build, strings.ReplaceAll(s.module, "/", "_")) }

// copy makes a copy of the module as the module cache has it, and swaps our files in.
func (s suite) copy(dir string) error {
	out, err := exec.Command("go", "mod", "download", "-json", s.module).Output()
	if err != nil {
		return fmt.Errorf("go mod download %s: %w: %s", s.module, err, out)
	}
	var module struct{ Dir string }
	if err := json.Unmarshal(out, &module); err != nil {
		return err
	}
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	if err := os.CopyFS(dir, os.DirFS(module.Dir)); err != nil {
		return err
	}
	for _, file := range s.drop {
		if err := os.Remove(filepath.Join(dir, file)); err != nil {
			return err
		}
	}
	for from, to := range s.swap {
		if err := copyFile(filepath.Join("_swap", from), filepath.Join(dir, to)); err != nil {
			return err
		}
	}
	return nil
}

func copyFile(from, to string) error {
	b, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return os.WriteFile(to, b, 0o644)
}

func goTool(args ...string) error {
	cmd := exec.Command("go", args...)
	cmd.Stdout, cmd.Stderr = os.Stderr, os.Stderr
	return cmd.Run()
}

// outcome is how a top-level test ended: PASS, FAIL, SKIP, or HUNG if it never did.
type outcome struct {
	test, how, seconds string
	parts              map[string]string // how subtests ended
}

// end shows the outcome. A test was skipped if no subtest did anything, whatever Go says.
func (o *outcome) end() {
	if o.how == "PASS" && len(o.parts) > 0 && !slices.ContainsFunc(slices.Collect(maps.Keys(o.parts)), o.did) {
		o.how = "SKIP"
	}
	fmt.Printf("%s %8s %s\n", o.how, o.seconds, o.test)
}

// did reports whether a subtest ran, and has no subtests of its own.
func (o *outcome) did(part string) bool {
	for other := range o.parts {
		if strings.HasPrefix(other, part+"/") {
			return false
		}
	}
	return o.parts[part] != "SKIP"
}

type outcomes []outcome

var line = regexp.MustCompile(`^(?:=== RUN  |--- (PASS|FAIL|SKIP):) (Test[^/\s]+)(/\S+)?(?: \((\S+)\))?$`)

// hear takes in a line of what tests say.
func (all *outcomes) hear(said string) {
	m := line.FindStringSubmatch(strings.TrimSpace(said))
	if m == nil {
		return
	}
	last := len(*all) - 1
	switch how, test, part := m[1], m[2], m[3]; {
	case how == "" && part == "":
		if last >= 0 {
			(*all)[last].end()
		}
		*all = append(*all, outcome{test: test, how: "HUNG", parts: map[string]string{}})
	case how != "" && part == "":
		(*all)[last].how, (*all)[last].seconds = how, m[4]
	case how != "":
		(*all)[last].parts[part] = how
	}
}

// execute runs the tests, keeps what they say in NAME.log, and shows how each
// ended as it does.
func (s suite) execute(name, program string, args []string) (all outcomes, err error) {
	log, err := os.Create(filepath.Join(build, name+".log"))
	if err != nil {
		return nil, err
	}
	defer log.Close()
	cmd := exec.Command(program, args...)
	cmd.Dir = filepath.Join(s.dir(), s.tests)
	cmd.Stderr = log
	said, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	lines := bufio.NewReader(io.TeeReader(said, log))
	for err == nil {
		var l string
		l, err = lines.ReadString('\n')
		all.hear(l)
	}
	_ = cmd.Wait() // failures of tests are counted already
	if len(all) == 0 {
		return nil, fmt.Errorf("no test ran: see %s", log.Name())
	}
	all[len(all)-1].end()
	return all, nil
}

// report counts, and fails if a test failed.
func (all outcomes) report() error {
	count := map[string]int{}
	for _, o := range all {
		count[o.how]++
	}
	failed := count["FAIL"] + count["HUNG"]
	fmt.Printf("%d passed, %d failed, %d skipped\n", count["PASS"], failed, count["SKIP"])
	if failed > 0 {
		return errors.New("some tests have failed: what they said is in " + build)
	}
	return nil
}

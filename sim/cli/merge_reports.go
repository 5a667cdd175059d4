package cli

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// A shardReport is a JSON report of the fuzz command that was read from a file.
type shardReport struct {
	summary
	path          string
	index, shards uint64        // parsed from Shard
	virtual       time.Duration // parsed from Virtual
}

// A reportSet holds the input of the merge command. It collects errors instead of stopping at the
// first one, because one bad report must not hide the failures that the other shards have found.
type reportSet struct {
	reports  []*shardReport
	canaries []*shardReport // reports of fuzz --canary, which count for nothing else
	stale    bool           // the reports are from another build than expected
	files    []fs.FileInfo  // files that were read, except for merged reports in directories
	errors   []string
}

// fail records a reason why the result is partial or stale, and the next step for the user.
func (s *reportSet) fail(next, format string, args ...any) {
	s.errors = append(s.errors, fmt.Sprintf(format, args...)+"\n  next: "+next)
}

// load reads the report at path. If path is a directory, it reads all JSON files below it.
func (s *reportSet) load(path string) {
	if info, err := os.Stat(path); err != nil || !info.IsDir() {
		s.loadFile(path, false)
		return
	}
	before := len(s.files)
	err := fs.WalkDir(os.DirFS(path), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() && filepath.Ext(name) == ".json" {
			s.loadFile(filepath.Join(path, name), true)
		}
		return err
	})
	switch {
	case err != nil:
		s.fail("check the permissions of the directory", "cannot search %s for reports: %v", path, err)
	case len(s.files) == before:
		s.fail("pass the files that fuzz --json has written, or a directory in which their names end in .json",
			"%s contains no reports", path)
	}
}

// loadFile reads one report. If the file was found in a directory, it may also be the output of an
// earlier merge, which is ignored.
func (s *reportSet) loadFile(path string, inDirectory bool) {
	const notReport = "if it is the report of a shard, copy it again or run that shard again, and otherwise move it away"
	info, err := os.Stat(path)
	var text []byte
	if err == nil {
		text, err = os.ReadFile(path)
	}
	if err != nil {
		s.fail("check the path and its permissions", "cannot read a report: %v", err)
		return
	}
	r := &shardReport{path: path}
	err = r.parse(text)
	if r.Command == "merge" && inDirectory {
		return
	}
	repeated := s.contains(info)
	s.files = append(s.files, info)
	switch {
	case repeated:
		// The same file was reached through two arguments.
	case len(bytes.TrimSpace(text)) == 0:
		s.fail("wait for its shard to finish, or run the shard again if it was killed", "the report %s is empty", path)
	case err != nil:
		s.fail(notReport, "%s is not a valid report: %v", path, err)
	case len(r.Canaries) > 0:
		s.canaries = append(s.canaries, r)
	default:
		s.reports = append(s.reports, r)
	}
}

func (s *reportSet) contains(file fs.FileInfo) bool {
	return slices.ContainsFunc(s.files, func(other fs.FileInfo) bool { return os.SameFile(file, other) })
}

func (r *shardReport) parse(text []byte) (err error) {
	if err := json.Unmarshal(text, &r.summary); err != nil {
		return err
	}
	if r.Command != "fuzz" {
		return fmt.Errorf(`its field "command" is %q instead of "fuzz"`, r.Command)
	}
	if r.Version != reportVersion {
		return fmt.Errorf("it has version %d, but this binary reads version %d", r.Version, reportVersion)
	}
	if _, err := profileOf(r.Profile); err != nil {
		return fmt.Errorf("unknown profile %q", r.Profile)
	}
	if r.index, r.shards, err = parseShard(r.Shard); err != nil {
		return fmt.Errorf("invalid shard %q", r.Shard)
	}
	if r.virtual, err = time.ParseDuration(r.Virtual + "s"); err != nil {
		return fmt.Errorf("invalid simulated time %q", r.Virtual)
	}
	return nil
}

// checkOutputs returns a usage error if writing the merged reports would overwrite an input.
func (s *reportSet) checkOutputs(files reportFiles) error {
	for _, name := range files.paths() {
		if info, err := os.Stat(name); err == nil && s.contains(info) {
			return usagef("%s is both an input and an output\n  next: write the merged report to another file", name)
		}
	}
	return nil
}

// flags returns the flags of the fuzz command that all shards of a sweep have in common.
func (r *shardReport) flags() string { return r.runFlags() + " " + r.Extent }

// sweep returns a description that is equal for two reports if they may belong to the same sweep.
func (r *shardReport) sweep() string {
	return fmt.Sprintf("%s with %s --shard i/%d", describeBuild(r.Commit, r.Binary), r.flags(), r.shards)
}

func describeBuild(commit, binary string) string {
	if binary == "" {
		return "commit " + commit
	}
	return fmt.Sprintf("commit %s (binary %s)", commit, binary)
}

// rerun returns the command that runs a shard of the same sweep as r.
func (r *shardReport) rerun(shard, file string) string {
	return fmt.Sprintf("%s fuzz %s --shard %s/%d --json %s", program, r.flags(), shard, r.shards, file)
}

// dropOtherSweeps keeps the reports of the sweep that has the most reports. It records an error for
// each of the others.
func (s *reportSet) dropOtherSweeps() {
	counts := map[string]int{}
	var largest string
	for _, r := range s.reports {
		counts[r.sweep()]++
		if counts[r.sweep()] > counts[largest] {
			largest = r.sweep()
		}
	}
	var kept []*shardReport
	for _, r := range s.reports {
		if r.sweep() == largest {
			kept = append(kept, r)
			continue
		}
		s.fail("remove the reports of earlier sweeps, and run all shards with the same commit and flags",
			"%s belongs to another sweep: it is from %s, but the merged reports are from %s", r.path, r.sweep(), largest)
	}
	s.reports = kept
}

// checkShards verifies that each shard has exactly one complete report. It sorts the reports by
// shard and drops the duplicates. It keeps incomplete reports, because their failures are real.
func (s *reportSet) checkShards() {
	slices.SortStableFunc(s.reports, func(a, b *shardReport) int { return cmp.Compare(a.index, b.index) })
	var kept []*shardReport
	for _, r := range s.reports {
		if n := len(kept); n > 0 && kept[n-1].index == r.index {
			s.fail("remove the older report, and give each shard its own --shard i/n",
				"shard %d/%d has two reports, %s and %s, and the second is not counted", r.index, r.shards, kept[n-1].path, r.path)
			continue
		}
		kept = append(kept, r)
		s.checkFinished(r)
	}
	s.reports = kept
	if len(kept) == 0 && len(s.errors) == 0 {
		s.fail("add the reports that fuzz --json has written", "there is no report of a shard")
	}
	if missing := s.missingShards(); missing != nil {
		s.fail("add the missing reports, or run each missing shard I, with the --history, --keep-going and --out of the "+
			"others: "+kept[0].rerun("I", "FILE"),
			"no usable report for %d of %d shards: %s", kept[0].shards-uint64(len(kept)), kept[0].shards, strings.Join(missing, ", "))
	}
}

func (s *reportSet) checkFinished(r *shardReport) {
	next := "run the shard again, with its --history, --keep-going and --out: " + r.rerun(fmt.Sprint(r.index), r.path)
	switch {
	case r.Interrupted:
		s.fail(next, "the shard in %s was interrupted after %d seeds", r.path, r.Seeds)
	case r.Error != "":
		s.fail(next, "the shard in %s stopped after %d seeds: %s", r.path, r.Seeds, r.Error)
	case r.Seeds+r.Focused == 0 && len(r.Failures) == 0:
		s.fail("run all shards again with a longer --for", "the shard in %s ran no seeds", r.path)
	}
}

// missingShards returns the indexes of the shards without a report. It abbreviates a long list with
// "...". The reports must be sorted by shard and free of duplicates.
func (s *reportSet) missingShards() []string {
	if len(s.reports) == 0 {
		return nil
	}
	var missing []string
	rest := s.reports
	for i := range s.reports[0].shards {
		switch {
		case len(rest) > 0 && rest[0].index == i:
			rest = rest[1:]
		case len(missing) == maxListed:
			return append(missing, "...")
		default:
			missing = append(missing, fmt.Sprint(i))
		}
	}
	return missing
}

// checkCommit verifies that the reports are from the given commit, or from the same code as this
// binary if want is empty. Otherwise a complete set of reports from an earlier sweep would pass.
func (s *reportSet) checkCommit(want string) error {
	if len(s.reports) == 0 {
		return nil
	}
	r := s.reports[0]
	if want != "" {
		// A report contains only the first digits of the hash.
		if want != r.Commit && want[:min(len(want), commitDigits)] != r.Commit {
			s.stale = true
			s.fail(fmt.Sprintf("run all shards again at that commit, or check that --commit has at least %d digits", commitDigits),
				"the reports are from commit %s, but --commit is %s", r.Commit, want)
		}
		return nil
	}
	binary, err := binaryHash()
	if err != nil {
		return fmt.Errorf("hashing the executable to compare it with the reports: %w", err)
	}
	if r.Commit != commit() || r.Binary != binary {
		s.stale = true
		s.fail("run all shards again with this binary, or pass --commit "+r.Commit+" to accept these reports",
			"the reports are from %s, but this binary is from %s", describeBuild(r.Commit, r.Binary), describeBuild(commit(), binary))
	}
	return nil
}

// locate returns the current path of a schedule or timeline that the report refers to, or "" if the
// file is not found. The recorded path is valid only where the shard ran, so locate first looks for
// a copy next to the report.
func (r *shardReport) locate(recorded string) string {
	if recorded == "" {
		return ""
	}
	dir := filepath.Dir(r.path)
	belowOut := filepath.Join(filepath.Base(filepath.Dir(recorded)), filepath.Base(recorded))
	for _, path := range []string{filepath.Join(dir, belowOut), filepath.Join(dir, recorded), recorded} {
		if _, err := os.Stat(path); err == nil {
			return path
		}
	}
	return ""
}

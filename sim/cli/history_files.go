package cli

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// A history is a directory that CI keeps between seed sweeps:
//
//	failures/GROUP.schedule   a savedFailure
//	commits/COMMIT-HASH.txt   a commitRecord
//	damaged/                  files that could not be read, which are kept for inspection
//
// Each file stands alone, ends with a checksum and is replaced by a rename, so that damage or an interrupted
// write affects no other entry.
type history struct {
	dir      string
	failures []*savedFailure
	commits  []*commitRecord
	damaged  []string // paths of the files that could not be read
	errors   []string // the reason for each of them
}

const (
	failuresDir = "failures"
	commitsDir  = "commits"
	damagedDir  = "damaged"
)

// An entry's first and last lines begin with these prefixes. They are comments in a schedule, so the replay command
// accepts a saved failure as it is.
const (
	entryPrefix    = "# history "
	checksumPrefix = "# checksum "
)

// A savedFailure is the entry of one group of failures.
type savedFailure struct {
	Version int    `json:"version"`
	Check   string `json:"check"`
	Pattern string `json:"pattern"`
	// Run and Options identify the run that has failed most recently, as a run ID and the value of --options.
	Run     string   `json:"run"`
	Options string   `json:"options,omitempty"`
	First   sighting `json:"first_seen"`
	Last    sighting `json:"last_seen"`
	Missed  int      `json:"runs_not_reproduced"` // number of sweeps since Last that have replayed it

	schedule string // text of the shrunk schedule, or "" if none could be recorded
}

// A sighting identifies a sweep in which a failure has occurred.
type sighting struct {
	Date   string `json:"date"`
	Commit string `json:"commit"`
	Report string `json:"report"` // ID of one of the sweep's reports
}

// A commitRecord counts the seeds that one build has run with the same flags.
type commitRecord struct {
	Version int    `json:"version"`
	Commit  string `json:"commit"`
	Binary  string `json:"binary,omitempty"` // see binaryHash
	Flags   string `json:"flags"`
	Time    string `json:"time"` // time of the latest sweep, in RFC 3339 format and UTC
	// Reports holds the counts of each report by its ID, so that a repeated merge counts nothing twice.
	Reports map[string]seedCounts `json:"reports"`
}

// seedCounts holds the numbers from which the failure rate is computed.
type seedCounts struct {
	Seeds       uint64  `json:"seeds"`
	FailedSeeds uint64  `json:"failed_seeds"` // seeds whose run or one of whose focused runs has failed
	CPUSeconds  float64 `json:"cpu_seconds"`
}

func (c *seedCounts) add(other seedCounts) {
	c.Seeds += other.Seeds
	c.FailedSeeds += other.FailedSeeds
	c.CPUSeconds += other.CPUSeconds
}

func shortHash(text string) string {
	sum := sha256.Sum256([]byte(text))
	return fmt.Sprintf("%x", sum[:4])
}

func (f *savedFailure) id() string { return groupID(f.Check, f.Pattern) }

func (f *savedFailure) name() string { return filepath.Join(failuresDir, f.id()+".schedule") }

func (c *commitRecord) name() string {
	return filepath.Join(commitsDir, c.Commit+"-"+shortHash(c.Binary+c.Flags)+".txt")
}

// loadHistory reads the history in dir. It returns nil if dir is empty. A damaged entry is no error, but is
// recorded in the result.
func loadHistory(dir string) (*history, error) {
	if dir == "" {
		return nil, nil
	}
	// A mistyped path must not pass for a history without failures.
	if info, err := os.Stat(dir); err != nil || !info.IsDir() {
		return nil, usagef("--history %s is not a directory\n  next: correct the path, or start a history with mkdir -p %s",
			dir, dir)
	}
	h := &history{dir: dir}
	return h, errors.Join(h.loadEach(failuresDir, h.addFailure), h.loadEach(commitsDir, h.addCommit))
}

// loadEach passes the name, the header and the body of each entry in a subdirectory to add.
func (h *history) loadEach(subdirectory string, add func(name, header, body string) error) error {
	dir := filepath.Join(h.dir, subdirectory)
	info, err := os.Lstat(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil && !info.IsDir() { // following a link could move the files of another program
		h.noteDamage(dir, errors.New("it is not a directory"))
		return nil
	}
	files, err := os.ReadDir(dir)
	if err != nil {
		return fmt.Errorf("reading the history: %w\n  next: check the permissions of the directory", err)
	}
	for _, file := range files {
		path := filepath.Join(dir, file.Name())
		if !file.Type().IsRegular() {
			h.noteDamage(path, errors.New("it is not a regular file"))
			continue
		}
		text, err := os.ReadFile(path)
		var header, body string
		if err == nil {
			header, body, err = parseEntry(string(text))
		}
		if err == nil {
			err = add(filepath.Join(subdirectory, file.Name()), header, body)
		}
		if err != nil {
			h.noteDamage(path, err)
		}
	}
	return nil
}

func (h *history) noteDamage(path string, reason error) {
	h.damaged = append(h.damaged, path)
	h.errors = append(h.errors, fmt.Sprintf("the entry %s of the history is ignored: %v\n"+
		"  next: restore it from an earlier copy if you need it. merge --save moves it to %s",
		path, reason, filepath.Join(h.dir, damagedDir)))
}

func (h *history) addFailure(name, header, body string) error {
	f := &savedFailure{schedule: body}
	if err := json.Unmarshal([]byte(header), f); err != nil {
		return err
	}
	if err := checkEntry(f.Version, name, f.name()); err != nil {
		return err
	}
	h.failures = append(h.failures, f)
	return nil
}

func (h *history) addCommit(name, header, _ string) error {
	c := &commitRecord{}
	if err := json.Unmarshal([]byte(header), c); err != nil {
		return err
	}
	if err := checkEntry(c.Version, name, c.name()); err != nil {
		return err
	}
	h.commits = append(h.commits, c)
	return nil
}

func checkEntry(version int, name, wantName string) error {
	switch {
	case version != reportVersion:
		return fmt.Errorf("it has version %d, but this binary reads version %d", version, reportVersion)
	case name != wantName:
		return fmt.Errorf("it is a copy or an unfinished replacement of %s", wantName)
	default:
		return nil
	}
}

// parseEntry verifies the checksum of a file of the history, and returns its JSON header and the text after it.
func parseEntry(text string) (header, body string, err error) {
	end := strings.LastIndex(text, checksumPrefix)
	if end < 0 || text[end:] != checksumLine(text[:end]) {
		return "", "", errors.New("its checksum is missing or wrong, so it is incomplete or has been changed")
	}
	header, body, _ = strings.Cut(strings.TrimPrefix(text[:end], entryPrefix), "\n")
	return header, body, nil
}

func checksumLine(text string) string { return checksumPrefix + shortHash(text) + "\n" }

// writeEntry atomically creates or replaces a file of the history.
func (h *history) writeEntry(name string, header any, body string) error {
	var text strings.Builder
	text.WriteString(entryPrefix)
	if err := printJSON(&text, header); err != nil {
		return err
	}
	text.WriteString(body)
	text.WriteString(checksumLine(text.String()))

	path := filepath.Join(h.dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	file, err := os.Create(path + ".tmp")
	if err != nil {
		return err
	}
	_, err = file.WriteString(text.String())
	if err := errors.Join(err, file.Sync(), file.Close()); err != nil {
		return errors.Join(err, os.Remove(file.Name()))
	}
	return os.Rename(file.Name(), path)
}

// setAsideDamaged moves the files that could not be read, so that only one sweep fails because of them.
func (h *history) setAsideDamaged() error {
	for _, path := range h.damaged {
		dir := filepath.Join(h.dir, damagedDir)
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return err
		}
		if info, err := os.Lstat(dir); err != nil || !info.IsDir() {
			return fmt.Errorf("%s is not a directory", dir)
		}
		if err := os.Rename(path, filepath.Join(dir, filepath.Base(path))); err != nil {
			return err
		}
	}
	return nil
}

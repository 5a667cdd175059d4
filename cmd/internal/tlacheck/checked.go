package main

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// checkedSum keeps, beside the specs, the sum of what the last run checked in which every
// short model was as expected: as long as it is right, another run can't say anything new.
const checkedSum = "checked.sum"

// sumOf is of all that decides what TLC says of the short models: the specs, the models, the
// table of what is expected, and TLC itself. Nothing of the core is in it, for TLC reads
// none. What holds the core to the spec runs for every change: the check spec-step in each
// simulated run, and this command's tests, one of which runs TLC.
func sumOf(dir string) (string, error) {
	files := []string{filepath.Join(dir, "models.txt")}
	for _, pattern := range []string{"*.tla", "models/*.cfg"} {
		found, err := filepath.Glob(filepath.Join(dir, pattern))
		if err != nil {
			return "", err
		}
		files = append(files, found...)
	}
	slices.Sort(files)
	h := sha256.New()
	fmt.Fprintln(h, jarSHA256)
	for _, name := range files {
		text, err := os.ReadFile(name)
		if err != nil {
			return "", err
		}
		fmt.Fprintf(h, "%s %x\n", filepath.Base(name), sha256.Sum256(text))
	}
	return fmt.Sprintf("%x", h.Sum(nil)), nil
}

// isChecked reports whether nothing has changed since the last run that was as expected.
func isChecked(dir string) (bool, error) {
	now, err := sumOf(dir)
	if err != nil {
		return false, err
	}
	then, err := os.ReadFile(filepath.Join(dir, checkedSum))
	return err == nil && strings.TrimSpace(string(then)) == now, nil
}

// noteChecked writes the sum, which belongs into the commit.
func noteChecked(dir string) error {
	sum, err := sumOf(dir)
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, checkedSum), []byte(sum+"\n"), 0o644)
}

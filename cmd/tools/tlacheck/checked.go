package main

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/tools/internal/tlc"
)

// checkedSum is the name of the file that stores a hash of the specifications as of the last
// successful check of the quick ("short" tier) models. As long as the hash matches, another check
// would give the same result.
const checkedSum = "checked.sum"

// proofPrefix starts the names of the proved module and of the module that connects it to the bounded models.
// The fingerprint omits them, because no model of the short tier reads them.
const proofPrefix = "TLogProof"

// fingerprintInputs returns a hash of everything that determines the results of the models: the
// specifications, the model configurations, models.txt and the TLC jar. The files are hashed byte
// for byte, including comments.
//
// The hash does not cover package core, because TLC does not read it. Conformance of the core to
// the specification is checked on every change by the spec-step check of the simulator and by the
// tests of this command, one of which runs TLC.
func fingerprintInputs(dir string) (string, error) {
	files := []string{"models.txt"}
	for _, pattern := range []string{"*.tla", "models/*/*.cfg"} {
		found, err := fs.Glob(os.DirFS(dir), pattern)
		if err != nil {
			return "", err
		}
		files = append(files, found...)
	}
	files = slices.DeleteFunc(files, func(name string) bool { return strings.HasPrefix(name, proofPrefix) })
	slices.Sort(files)
	h := sha256.New()
	fmt.Fprintln(h, tlc.JarSHA256)
	for _, name := range files {
		text, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return "", err
		}
		fmt.Fprintf(h, "%s %x\n", name, sha256.Sum256(text))
	}
	return fmt.Sprintf("%x", h.Sum(nil)), nil
}

// isChecked reports whether the specifications and models are unchanged since the quick ("short"
// tier) models last passed.
func isChecked(dir string) (bool, error) {
	now, err := fingerprintInputs(dir)
	if err != nil {
		return false, err
	}
	then, err := os.ReadFile(filepath.Join(dir, checkedSum))
	return err == nil && strings.TrimSpace(string(then)) == now, nil
}

// writeFingerprint stores the current fingerprint in checked.sum, which should be committed
// together with the specifications.
func writeFingerprint(dir string) error {
	sum, err := fingerprintInputs(dir)
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, checkedSum), []byte(sum+"\n"), 0o644)
}

package main

import (
	"fmt"
	"os"

	"github.com/openvstorage/arakoon-go/cmd/tools/prove/internal/gogen"
	"github.com/openvstorage/arakoon-go/cmd/tools/prove/internal/subset"
)

// generate writes the Go translation of the module to generatedPath.
func generate(m *subset.Module) error {
	source, err := gogen.Generate(m)
	if err != nil {
		return fmt.Errorf("%s: %w", modulePath, err)
	}
	return os.WriteFile(generatedPath, source, 0o644)
}

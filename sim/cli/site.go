package cli

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/sim/internal/page"
	"github.com/openvstorage/arakoon-go/sim/internal/whatif"
)

// siteCommand is the last step of .ci/site. The command is hidden because it cannot build a site by itself.
func siteCommand() *cobra.Command {
	var open bool
	var projectURL string
	var port uint16
	cmd := &cobra.Command{
		Use:    "site DIRECTORY",
		Short:  "Add the pages of the simulator to a site that contains simulator/simulator.wasm",
		Hidden: true,
		Args:   cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := writePages(filepath.Join(args[0], "simulator"), projectURL); err != nil || !open {
				return err
			}
			return serveOnLoopback(cmd, port, http.FileServer(http.Dir(args[0])), true)
		},
	}
	cmd.Flags().BoolVar(&open, "open", false, "serve the site on loopback, and open it in a browser")
	cmd.Flags().StringVar(&projectURL, "project-url", "", "address of the repository, to which the pages link")
	portFlag(cmd, &port)
	return cmd
}

func writePages(dir, projectURL string) error {
	if _, err := os.Stat(filepath.Join(dir, "simulator.wasm")); err != nil {
		return fmt.Errorf("%w\n  next: make site", err)
	}
	simulator := whatif.ForSite(commit(), injectBugs)
	index, err := simulator.VisitorPage(projectURL)
	if err != nil {
		return err
	}
	timeline, err := simulator.Page()
	if err != nil {
		return err
	}
	return errors.Join(
		os.WriteFile(filepath.Join(dir, "index.html"), index, 0o644),
		os.WriteFile(filepath.Join(dir, "timeline.html"), timeline, 0o644),
		os.WriteFile(filepath.Join(dir, "worker.js"), page.WorkerScript(), 0o644))
}

func openBrowser(errs io.Writer, address string) {
	opener := "xdg-open"
	if runtime.GOOS == "darwin" {
		opener = "open"
	}
	if err := exec.Command(opener, address).Run(); err != nil {
		fmt.Fprintf(errs, "cannot start a browser with %s: %v\n  next: open %s yourself\n", opener, err, address)
	}
}

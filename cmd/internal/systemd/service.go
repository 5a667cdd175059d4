package systemd

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
)

// Service is the name of the systemd unit and of the user that the packages install.
const Service = "arakoon"

// Unit returns the name of the unit that runs the node of a cluster. Each colocated cluster has its own
// unit, which systemd derives from the template arakoon@.service.
func Unit(id string, colocated bool) string {
	if colocated {
		return Service + "@" + id
	}
	return Service
}

// Running reports whether systemd manages this machine.
func Running() bool {
	_, err := os.Stat("/run/systemd/system")
	return err == nil
}

// HasService reports whether systemd is running and knows the unit.
func HasService(ctx context.Context, unit string) bool {
	return Running() && exec.CommandContext(ctx, "systemctl", "cat", unit+".service").Run() == nil
}

// StartService enables and starts the unit, and waits until the node is ready.
func StartService(ctx context.Context, unit string) error {
	out, err := exec.CommandContext(ctx, "systemctl", "enable", "--now", unit+".service").CombinedOutput()
	if err != nil {
		return fmt.Errorf("systemctl enable --now %s failed (%v): %s", unit, err, strings.TrimSpace(string(out)))
	}
	return nil
}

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

// HasService reports whether systemd is running and knows the unit of the packages.
func HasService(ctx context.Context) bool {
	if _, err := os.Stat("/run/systemd/system"); err != nil {
		return false
	}
	return exec.CommandContext(ctx, "systemctl", "cat", Service+".service").Run() == nil
}

// StartService enables and starts the unit, and waits until the node is ready.
func StartService(ctx context.Context) error {
	out, err := exec.CommandContext(ctx, "systemctl", "enable", "--now", Service+".service").CombinedOutput()
	if err != nil {
		return fmt.Errorf("systemctl enable --now %s failed (%v): %s", Service, err, strings.TrimSpace(string(out)))
	}
	return nil
}

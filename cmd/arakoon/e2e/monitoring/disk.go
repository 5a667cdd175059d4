package monitoring

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

const diskSize = 512 << 20

// mount gives the victim a file system of its own, before it starts.
func (t *target) mount(ctx context.Context) error {
	image := filepath.Join(t.Dir(), "disk.img")
	if err := command(ctx, "mkfs.ext4", "-q", "-m", "0", image, fmt.Sprint(diskSize>>10, "k")); err != nil {
		return err
	}
	err := command(context.WithoutCancel(ctx), "mount", "-o", "loop", image, t.home())
	t.mounted = err == nil
	return err
}

// fsfreeze isn't interrupted: it must be known whether the file system is frozen.
func (t *target) fsfreeze(flag string) error {
	return command(context.Background(), "fsfreeze", flag, t.home())
}

func freeze(_ context.Context, t *target) (repair, error) {
	return func(context.Context) error { return t.fsfreeze("--unfreeze") }, t.fsfreeze("--freeze")
}

// stutter makes syncs slow, each too short to count as hanging.
func stutter(ctx context.Context, t *target) (repair, error) {
	var err error
	wait := repeat(ctx, time.Millisecond, func() {
		frozen := t.fsfreeze("--freeze")
		time.Sleep(800 * time.Millisecond)
		err = errors.Join(err, frozen, t.fsfreeze("--unfreeze"))
	})
	return func(ctx context.Context) error { return errors.Join(wait(ctx), err) }, nil
}

// leaving fills the victim's disk but for so many bytes, and takes what the node sets free.
func leaving(bytes int64) func(context.Context, *target) (repair, error) {
	return func(ctx context.Context, t *target) (repair, error) {
		filler := filepath.Join(t.home(), "filler")
		size := int64(0)
		wait := repeat(ctx, 500*time.Millisecond, func() {
			var fs syscall.Statfs_t
			if syscall.Statfs(t.home(), &fs) != nil {
				return
			}
			more := int64(fs.Bavail)*int64(fs.Bsize) - bytes
			if more > 0 && command(ctx, "fallocate", "--length", fmt.Sprint(size+more), filler) == nil {
				size += more
			}
		})
		return func(ctx context.Context) error { return errors.Join(wait(ctx), os.Remove(filler)) }, nil
	}
}

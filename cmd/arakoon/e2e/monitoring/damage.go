package monitoring

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/openvstorage/arakoon-go/realnet/client"
)

func (t *target) store() string { return filepath.Join(t.home(), victim+".db") }

func moveStore(_ context.Context, t *target) (repair, error) {
	away := t.store() + ".away"
	return func(context.Context) error { return os.Rename(away, t.store()) }, os.Rename(t.store(), away)
}

// storeMarker stores a value that has pages of its own, and waits until the victim has it.
// It returns what that value repeats.
func (t *target) storeMarker(ctx context.Context, key string) (marker []byte, err error) {
	marker = []byte(rand.Text())
	if err := t.client.Set(ctx, key, bytes.Repeat(marker, 1000)); err != nil {
		return nil, err
	}
	return marker, until(ctx, func() error { return t.readLocally(ctx, key) })
}

// readLocally reads a key from the victim's own store.
func (t *target) readLocally(ctx context.Context, key string) error {
	cfg := t.ClientConfig()
	cfg.Nodes = []client.Node{{Name: victim, Addresses: []string{t.Address(victim)}}}
	c, err := client.New(cfg)
	if err != nil {
		return err
	}
	_, err = c.Get(ctx, key, client.Local())
	return errors.Join(err, c.Close())
}

func damageStore(ctx context.Context, t *target) (repair, error) {
	const key = "on disk"
	fetchAnew := func(context.Context) error { return errors.Join(t.Stop(victim), os.Remove(t.store()), t.Start(victim)) }
	marker, err := t.storeMarker(ctx, key)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(t.Stop(victim), overwriteFile(t.store(), marker), t.Start(victim)); err != nil {
		return fetchAnew, err
	}
	return fetchAnew, until(ctx, func() error {
		_ = t.readLocally(ctx, key) // it is meant to fail
		page, err := t.Brief(ctx, victim)
		if err == nil && page.Store.FailedReads == 0 {
			err = errors.New("no read has met the damage")
		}
		return err
	})
}

func overwriteFile(path string, marker []byte) error {
	content, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return os.WriteFile(path, bytes.ReplaceAll(content, marker, bytes.ToLower(marker)), 0o644)
}

// damageMemory changes values that aren't in the store's file yet, as bad memory would. The node
// repairs itself once the others have outvoted its digest.
func damageMemory(ctx context.Context, t *target) (repair, error) {
	for i := range 3 { // a checkpoint may come first
		marker, err := t.storeMarker(ctx, fmt.Sprint("in memory ", i))
		if err == nil {
			err = overwriteHeap(t.PID(victim), marker)
		}
		if err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// overwriteHeap changes the marker wherever a process has it in writable memory that is no file's.
func overwriteHeap(pid int, marker []byte) error {
	regions, err := os.ReadFile(fmt.Sprintf("/proc/%d/maps", pid))
	if err != nil {
		return err
	}
	memory, err := os.OpenFile(fmt.Sprintf("/proc/%d/mem", pid), os.O_RDWR, 0)
	if err != nil {
		return err
	}
	for line := range strings.Lines(string(regions)) {
		var from, to int64
		if _, other := fmt.Sscanf(line, "%x-%x rw-p 00000000 00:00", &from, &to); other == nil {
			err = errors.Join(err, overwriteRegion(memory, from, to, marker))
		}
	}
	return errors.Join(err, memory.Close())
}

func overwriteRegion(memory *os.File, from, to int64, marker []byte) error {
	content := make([]byte, to-from)
	_, err := memory.ReadAt(content, from)
	for at := bytes.Index(content, marker); at >= 0 && err == nil; at = bytes.Index(content, marker) {
		_, err = memory.WriteAt([]byte{'!'}, from+int64(at))
		content, from = content[at+1:], from+int64(at+1)
	}
	return err
}

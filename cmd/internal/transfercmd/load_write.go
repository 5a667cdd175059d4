package transfercmd

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/internal/bulk"
	"github.com/openvstorage/arakoon-go/cmd/internal/dump"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// loadRecordEvery is the interval at which a load records its progress in the cluster.
const loadRecordEvery = 5 * time.Second

// loadWriter applies the changes that a loader has planned.
type loadWriter struct {
	*loader
	toNative, toEtcd bulk.Writer
	record           command.RecordLoad
	recording        bool // the cluster keeps a record of this load
	recordedAt       time.Time
	shown            int // number of changes in the latest progress report
}

// write applies the planned changes. The load is recorded before the first change and until after
// the last, so that no interruption leaves partial data without a trace.
func (l *loader) write(ctx context.Context) error {
	w := &loadWriter{loader: l, record: l.newRecord(), recording: !l.isOCaml()}
	w.toNative = bulk.Writer{Client: l.client, Timeout: l.app.Flags.Timeout}
	w.toEtcd = bulk.Writer{Client: l.client, Timeout: l.app.Flags.Timeout, Etcd: true}
	if w.record.Entries == 0 && !l.enablesEtcd && !isUnfinished(l.members.Health, w.record.ID) {
		return nil
	}
	if err := w.sendRecord(ctx); err != nil {
		return fmt.Errorf("cannot record the load in the cluster: %w; nothing was stored", err)
	}
	for _, step := range []func(context.Context) error{w.startEtcd, w.storeKeys, w.deleteSurplus, w.finish} {
		if err := step(ctx); err != nil {
			return fmt.Errorf("%w; the load stopped after %d of %d changes. Next: load the same input again", err, w.done(), w.record.Entries)
		}
	}
	return nil
}

func (l *loader) newRecord() command.RecordLoad {
	// A load without --prune does not complete one with --prune, so their IDs differ.
	id := sha256.Sum256(fmt.Append(nil, l.input.sum, l.prune))
	source := strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' {
			return '?'
		}
		return r
	}, filepath.Base(l.input.Name))
	source = source[:min(len(source), command.MaxLoadSourceBytes)]
	return command.RecordLoad{ID: binary.BigEndian.Uint64(id[:]), Source: source, Entries: uint64(l.writes + l.surplus)}
}

func (w *loadWriter) done() int { return w.toNative.Stored + w.toEtcd.Stored }

func (w *loadWriter) sendRecord(ctx context.Context) error {
	w.recordedAt = time.Now()
	if !w.recording {
		return nil
	}
	w.record.Done = uint64(w.done())
	err := w.toNative.Retry(ctx, func(ctx context.Context) error { return w.client.Admin().RecordLoad(ctx, w.record) })
	if errors.Is(err, client.ErrDenied) && isUnfinished(w.members.Health, w.record.ID) {
		w.app.PrintWarnings([]string{fmt.Sprintf("another user has an unfinished load of the same input. "+
			"That user or an admin can clear it with arakoon load --dismiss %016x", w.record.ID)})
		w.recording = false
		return nil
	}
	return err
}

func (w *loadWriter) startEtcd(ctx context.Context) error {
	if !w.enablesEtcd {
		return nil
	}
	return w.toEtcd.Retry(ctx, func(ctx context.Context) error {
		return w.client.Admin().EnableFeature(ctx, command.FeatureRevisions)
	})
}

func (w *loadWriter) writer(etcd bool) *bulk.Writer {
	if etcd {
		return &w.toEtcd
	}
	return &w.toNative
}

func (w *loadWriter) storeKeys(ctx context.Context) error {
	return w.eachKey(func(dump.Entry) error { return ctx.Err() }, func(index int, e dump.Entry) error {
		if !w.unchanged[index] {
			if err := w.writer(e.Etcd).Set(ctx, e.Key, e.Value); err != nil {
				return err
			}
		}
		return w.advance(ctx)
	})
}

func (w *loadWriter) deleteSurplus(ctx context.Context) error {
	if w.surplus == 0 {
		return nil
	}
	to := w.writer(w.prunesEtcd())
	saved := dump.Reader{Visit: func(e dump.Entry) error {
		if err := to.Delete(ctx, e.Key); err != nil {
			return err
		}
		return w.advance(ctx)
	}}
	return saved.Read("keys to delete", fromStart(w.surplusKeys.file))
}

// advance reports the progress to the operator and to the cluster, if that is due.
func (w *loadWriter) advance(ctx context.Context) error {
	if done := w.done(); done != w.shown {
		w.shown = done
		w.progress.Printf("wrote %d of %d changes", done, w.record.Entries)
	}
	if time.Since(w.recordedAt) < loadRecordEvery {
		return nil
	}
	return w.sendRecord(ctx)
}

func (w *loadWriter) finish(ctx context.Context) error {
	if err := w.toNative.Flush(ctx); err != nil {
		return err
	}
	if err := w.toEtcd.Flush(ctx); err != nil {
		return err
	}
	w.record.Finished = true
	return w.sendRecord(ctx)
}

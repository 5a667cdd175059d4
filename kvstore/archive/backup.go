package archive

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/le"
	"github.com/openvstorage/arakoon-go/kvstore"
)

// A full backup is a container whose frames are a header, the manifest of a snapshot, and the chunks
// of that snapshot.

// chunkBytes is the approximate size of a chunk before compression.
const chunkBytes = 1 << 20

// maxStoreBytes is the size that no store file can exceed.
const maxStoreBytes = 16 << 40

// Origin describes where and when a full backup was taken.
type Origin struct {
	Genesis *core.Genesis // must not be nil
	Node    string
	Taken   core.WallTime
	// Stale is true if the backup may lack updates that were acknowledged before it was started.
	Stale bool
	// Bytes is the approximate size of the state as a store file.
	Bytes int64
}

// Info describes a full backup.
type Info struct {
	Origin
	kvstore.Summary
	// These counters of the etcd key space are zero if Summary.MVCC is false.
	MVCCKeys, Leases, Revision int64
}

// Point returns the point whose state the backup holds.
func (i *Info) Point() Point { return Point{Instance: i.Instance, Clock: i.Clock} }

// IsBackup reports whether a file that begins with the given bytes is a full backup. It needs at
// least the first eight bytes.
func IsBackup(beginning []byte) bool {
	return bytes.HasPrefix(beginning, append([]byte(magic), typeBackup))
}

// IsObject reports whether a file that begins with the given bytes is an object of an archive, which
// may also be a full backup. It needs at least the first eight bytes.
func IsObject(beginning []byte) bool {
	rest, ok := bytes.CutPrefix(beginning, []byte(magic))
	return ok && len(rest) > 0 && slices.Contains([]byte{typeMarker, typeTimeline, typeBackup, typeVerification, typeSegment}, rest[0])
}

// Encoder produces a full backup piece by piece. It is not safe for concurrent use.
type Encoder struct {
	Info     Info
	Entries  uint64   // number of entries encoded so far, out of Info.Entries
	Checksum Checksum // set once Next has returned the last piece
	// ChunkBytes is the approximate size of a piece before compression. The caller may change it.
	ChunkBytes int

	snapshot core.Export
	w        *containerWriter
	lastKey  []byte
	begun    bool
	done     bool
}

// NewEncoder starts a backup of a checkpoint from kvstore.Store.Export. It may read from the disk.
// The caller must keep the export open while it uses the Encoder.
func NewEncoder(snapshot core.Export, o Origin) (*Encoder, error) {
	manifest := snapshot.Manifest()
	summary, err := kvstore.Summarize(manifest)
	if err != nil {
		return nil, err
	}
	counters, err := kvstore.ExportCounters(snapshot)
	if err != nil {
		return nil, err
	}
	format := byte(firstFormat)
	if setting, _ := core.DecodeSetting(summary.Setting); setting.Version >= kvstore.FastHashSince {
		format = fastFormat
	}
	e := &Encoder{snapshot: snapshot, w: newContainerWriter(typeBackup, format), ChunkBytes: chunkBytes,
		Info: Info{Origin: o, Summary: summary, MVCCKeys: counters.Keys, Leases: counters.Leases, Revision: counters.Revision}}
	e.w.add(e.Info.encodeHeader())
	e.w.add(manifest)
	return e, nil
}

// Next returns the next bytes of the backup, which are valid until the next call. It returns io.EOF
// after the last piece.
func (e *Encoder) Next() ([]byte, error) {
	if e.done {
		return nil, io.EOF
	}
	chunk, last, done, err := e.snapshot.Read(e.lastKey, !e.begun, e.ChunkBytes)
	if err != nil {
		return nil, err
	}
	e.begun = true
	e.lastKey = last
	e.done = done
	e.Entries += uint64(kvstore.ChunkEntries(chunk))
	e.w.add(chunk)
	if done {
		e.Checksum = e.w.end()
	}
	return e.w.drain(), nil
}

func (i *Info) encodeHeader() []byte {
	b := []byte{0}
	if i.Stale {
		b[0] = 1
	}
	for _, n := range []int64{int64(i.Taken), i.Bytes, i.MVCCKeys, i.Leases, i.Revision} {
		b = binary.LittleEndian.AppendUint64(b, uint64(n))
	}
	return appendGenesis(appendText(b, i.Node), i.Genesis)
}

func (i *Info) decodeHeader(r *le.Reader) {
	i.Stale = r.Bool()
	i.Taken = core.WallTime(r.U64())
	i.Bytes = int64(r.U64())
	i.MVCCKeys = int64(r.U64())
	i.Leases = int64(r.U64())
	i.Revision = int64(r.U64())
	i.Node = r.Text()
	i.Genesis = readGenesis(r)
}

// Decoder reads a full backup. The caller uses either CheckNext or Build to read the contents. All
// methods report damage as a *DamageError. A Decoder is not safe for concurrent use.
type Decoder struct {
	Info    Info
	Entries uint64 // number of entries read so far, out of Info.Entries

	r        *containerReader
	manifest []byte
	chunk    []byte
	check    *kvstore.SnapshotCheck
}

// NewDecoder reads the beginning of a backup, which describes it. name identifies the backup in errors.
func NewDecoder(name string, from io.Reader) (*Decoder, error) {
	r, err := newContainerReader(name, from, typeBackup)
	if err != nil {
		return nil, err
	}
	d := &Decoder{r: r}
	if err := r.decode(d.Info.decodeHeader); err != nil {
		return nil, err
	}
	if size := d.Info.Bytes; size < 0 || size > maxStoreBytes {
		return nil, damaged(name, "is damaged: its header specifies a store of %d bytes, which is impossible", size)
	}
	if d.manifest, err = r.need(); err != nil {
		return nil, err
	}
	if d.Info.Summary, err = kvstore.Summarize(d.manifest); err != nil {
		return nil, d.invalid(err)
	}
	return d, nil
}

// Offset returns the number of bytes that have been read.
func (d *Decoder) Offset() int64 { return d.r.offset }

// Checksum returns the checksum of the backup, or zero until all of it has been read.
func (d *Decoder) Checksum() Checksum { return d.r.checksum }

func (d *Decoder) invalid(err error) error { return damaged(d.r.name, "is damaged: %v", err) }

// nextChunk returns a chunk that is valid until the next call, or io.EOF.
func (d *Decoder) nextChunk() ([]byte, error) {
	chunk, err := d.r.next(d.chunk)
	if err != nil {
		return nil, err
	}
	d.chunk = chunk
	d.Entries += uint64(kvstore.ChunkEntries(chunk))
	return chunk, nil
}

// CheckNext reads and checks the next chunk. It returns io.EOF once the whole backup has proved to be
// intact, and its entries match the digests that the store had recorded for them.
func (d *Decoder) CheckNext() (err error) {
	if d.check == nil {
		if d.check, err = kvstore.NewSnapshotCheck(d.manifest); err != nil {
			return d.invalid(err)
		}
	}
	chunk, err := d.nextChunk()
	if err == io.EOF {
		if err := d.check.Finish(); err != nil {
			return d.invalid(err)
		}
	}
	if err != nil {
		return err
	}
	if err := d.check.Add(chunk); err != nil {
		return d.invalid(err)
	}
	return nil
}

// Build writes the backup as a store file that belongs to the log directory owner, which must not be
// zero. The file appears only if the whole backup is intact. If step is not nil, Build calls it for
// each chunk and stops at its first error.
func (d *Decoder) Build(to disk.Disk, path string, owner core.Incarnation, step func() error) error {
	if owner.IsZero() {
		panic("archive: a store without an owner would lose its users")
	}
	c := kvstore.Copy{Disk: to, Path: path, Owner: owner}
	if step != nil {
		c.BeforeChunk = func(int) error { return step() }
	}
	err := c.Build(decoderExport{d})
	if errors.Is(err, core.ErrSnapshot) {
		return d.invalid(err)
	}
	return err
}

// decoderExport presents a Decoder as a snapshot that is read once, in order.
type decoderExport struct{ d *Decoder }

func (e decoderExport) Instance() core.Instance { return e.d.Info.Instance }
func (e decoderExport) Manifest() []byte        { return e.d.manifest }
func (e decoderExport) Close()                  {}

func (e decoderExport) Read([]byte, bool, int) (chunk, last []byte, done bool, err error) {
	chunk, err = e.d.nextChunk()
	if err == io.EOF {
		return kvstore.EmptyChunk(), nil, true, nil
	}
	return chunk, nil, false, err
}

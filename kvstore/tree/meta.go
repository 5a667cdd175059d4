package tree

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
)

// The first two pages are the meta slots, and the third is the sync marker. Checkpoints alternate
// between the slots; readMetas decides which one is used.
//
//	+0  magic 8 | +8 version u32 | +12 flags u32 (1: installed) | +16 checkpoint u64 | +24 applied u64
//	+32 root pointer 40 | +72 height u32 | +76 pages u32 | +80 lists ref 16
//	+96 state length u32 | +100 state | … | +4092 CRC32C of all before
//
// A checkpoint with a Meta.Extra has version 2, and in place of the state (extra.go)
//
//	+100 blob 20 | +120 length of Extra u32
//
// One with Meta.TwoTrees has version 3: the same, also without an Extra, and then (second.go)
//
//	+124 root pointer of the second tree 40 | +164 its height u32
const (
	metaVersion     = 1
	blobVersion     = 2
	twoTreesVersion = 3
	metaState       = 100
	metaSecond      = 124
	metaCRC         = PageSize - 4

	// MaxState is the longest Meta.State, in bytes.
	MaxState = metaCRC - metaState
)

var metaMagic = []byte("ARKTREE\n")

// HasMagic reports whether b is how a store's file begins.
func HasMagic(b []byte) bool { return bytes.HasPrefix(b, metaMagic) }

// Meta describes the state that a checkpoint holds.
type Meta struct {
	Applied   core.Instance // the instance after which this is the state
	Installed bool          // it came by a snapshot, not from the own log
	State     []byte        // the store's own bytes, at most MaxState
	Extra     []byte        // more of them, at most MaxExtra; they cost pages in every checkpoint
	// TwoTrees says that the file has a second tree, which may be empty. Builds that know only one
	// refuse such a file. Once set, it is set in every later checkpoint.
	TwoTrees bool
}

// top is where a tree begins. That of an empty tree is zero.
type top struct {
	root   pointer
	height int
}

func (t top) put(b []byte) {
	t.root.put(b)
	le.PutUint32(b[40:], uint32(t.height))
}

func getTop(b []byte) top { return top{getPointer(b), int(le.Uint32(b[40:]))} }

// possible reports whether height and root fit each other.
func (t top) possible() bool { return t.height <= maxHeight && (t.height == 0) == (t.root.page == 0) }

// metaPage is a decoded meta slot. If it has a blob, State and Extra are empty until that is read.
type metaPage struct {
	Meta
	ckpt     uint64 // 0: the slot is bad
	top             // of the first tree
	second   top
	pages    uint32
	freeList ref
	blob     stateBlob
}

func (m *metaPage) encode() []byte {
	if len(m.State) > MaxState {
		assertf("state of %d bytes", len(m.State))
	}
	b := make([]byte, PageSize)
	copy(b, metaMagic)
	if m.Installed {
		le.PutUint32(b[12:], 1)
	}
	le.PutUint64(b[16:], m.ckpt)
	le.PutUint64(b[24:], uint64(m.Applied))
	m.top.put(b[32:])
	le.PutUint32(b[76:], m.pages)
	m.freeList.put(b[80:])
	m.putState(b)
	le.PutUint32(b[metaCRC:], checksum(b[:metaCRC]))
	return b
}

// putState writes the state, or where it is, the second tree's top, and the version that says which.
func (m *metaPage) putState(b []byte) {
	if !m.blob.valid() && !m.TwoTrees {
		le.PutUint32(b[8:], metaVersion)
		le.PutUint32(b[96:], uint32(len(m.State)))
		copy(b[metaState:], m.State)
		return
	}
	le.PutUint32(b[8:], blobVersion)
	le.PutUint32(b[96:], uint32(m.blob.stateBytes))
	copy(b[metaState:], le.AppendUint32(m.blob.append(nil), uint32(m.blob.extraBytes)))
	if m.TwoTrees {
		le.PutUint32(b[8:], twoTreesVersion)
		m.second.put(b[metaSecond:])
	}
}

// getState reads what putState wrote. It returns false for lengths or a blob that can't be.
func (m *metaPage) getState(b []byte) bool {
	n := le.Uint32(b[96:])
	if n > MaxState {
		return false
	}
	if le.Uint32(b[8:]) == metaVersion {
		m.State = bytes.Clone(b[metaState : metaState+n])
		return true
	}
	extra := le.Uint32(b[metaState+blobRefSize:])
	m.blob = stateBlob{getBlobRef(b[metaState:]), int(n), int(extra)}
	m.TwoTrees = le.Uint32(b[8:]) == twoTreesVersion
	if m.TwoTrees {
		m.second = getTop(b[metaSecond:])
	}
	return (m.TwoTrees || extra > 0) && extra <= MaxExtra && m.blob.valid() == (n+extra > 0) && !m.blob.more
}

// decodeMeta reads a slot. Foreign bytes give an error, never a panic.
func decodeMeta(b []byte) (metaPage, error) {
	if bytes.HasPrefix(b, []byte("ToKyO CaBiNeT")) {
		return metaPage{}, ErrOCaml
	}
	if len(b) < PageSize {
		return metaPage{}, fmt.Errorf("%w: a meta page of %d bytes", ErrDamaged, len(b))
	}
	b = b[:PageSize]
	switch {
	case !bytes.Equal(b[:8], metaMagic):
		return metaPage{}, fmt.Errorf("%w: it does not begin like one", ErrForeign)
	case le.Uint32(b[metaCRC:]) != checksum(b[:metaCRC]):
		return metaPage{}, fmt.Errorf("%w: checksum of a meta page", ErrDamaged)
	case le.Uint32(b[8:]) < metaVersion || le.Uint32(b[8:]) > twoTreesVersion:
		return metaPage{}, fmt.Errorf("%w: version %d, this program reads up to %d; start the newer program", ErrNewer, le.Uint32(b[8:]), twoTreesVersion)
	}
	m := metaPage{ckpt: le.Uint64(b[16:]), top: getTop(b[32:]), pages: le.Uint32(b[76:]), freeList: getRef(b[80:])}
	if m.ckpt == 0 || !m.getState(b) || m.pages < firstPage || !m.top.possible() || !m.second.possible() {
		return metaPage{}, fmt.Errorf("%w: a meta page that can't be", ErrDamaged)
	}
	m.Applied, m.Installed = core.Instance(le.Uint64(b[24:])), le.Uint32(b[12:])&1 != 0
	return m, nil
}

// metas is the decoded head of the file: both meta slots, checked against the sync marker.
type metas struct {
	slots [2]metaPage
	bad   [2]error
	size  int64 // of the file
	// readErrs has an error for each head page that the drive can't read.
	readErrs [firstPage]error
	// highest is the highest checkpoint number in any slot, even in a rejected one.
	highest        uint64
	newestUnsynced bool // the newest slot was rejected because the sync marker doesn't name it
	// rejected flags the head pages that are unreadable or hold a meta that isn't used.
	rejected [firstPage]bool
}

// readMetas reads both slots and the file's size. If neither slot is usable it returns the more
// telling error.
//
// A read may come from the operating system's cache, and a failed sync may have dropped pages
// that the newest meta refers to. So that meta is used only if the sync marker names it.
// Otherwise the older one is used; the log reaches back to it.
func readMetas(f disk.File) (m metas, err error) {
	if m.size, err = f.Size(); err != nil {
		return m, fmt.Errorf("tree: the file's size can't be read: %w", err)
	}
	var front [firstPage][]byte
	for k := range front {
		if front[k], err = m.readStable(f, k); err != nil {
			return m, fmt.Errorf("tree: the meta pages can't be read: %w", err)
		}
	}
	for k := range m.slots {
		m.decodeSlot(k, front[k])
	}
	if err := m.unusable(); err != nil {
		return m, err
	}
	newest := newestOf(&m.slots)
	if m.slots[1-newest].ckpt != 0 && decodeSyncMarker(front[2]) != m.slots[newest].ckpt {
		m.slots[newest] = metaPage{}
		m.newestUnsynced = true
	}
	for k := range m.rejected {
		m.rejected[k] = m.readErrs[k] != nil || k < len(m.slots) && m.slots[k].ckpt == 0 && len(bytes.TrimLeft(front[k], "\x00")) > 0
	}
	return m, nil
}

// maxMetaRereads bounds the attempts of readStable.
const maxMetaRereads = 4

// readStable reads head page k until two reads agree: a single misdirected read must not decide
// which checkpoint is used. A page that the drive can't read is treated as a corrupt one.
func (m *metas) readStable(f disk.File, k int) ([]byte, error) {
	read := func() ([]byte, error) {
		page := make([]byte, PageSize)
		n, err := f.ReadAt(page, int64(k)*PageSize)
		return page[:n], err
	}
	page, err := read()
	for range maxMetaRereads {
		again, err2 := read()
		same := bytes.Equal(again, page)
		page, err = again, err2
		if same {
			break
		}
	}
	switch {
	case errors.Is(err, disk.ErrIO):
		m.readErrs[k] = fmt.Errorf("%w: the drive can't read it: %w", ErrDamaged, err)
		return nil, nil
	case errors.Is(err, io.EOF):
		return page, nil
	}
	return page, err
}

// zeroRejected durably zeroes the rejected head pages. If one was rejected only because of a bad
// read, the next start would otherwise accept a checkpoint whose pages have since been
// overwritten.
func (m *metas) zeroRejected(f disk.File) error {
	for k, passed := range m.rejected {
		if !passed {
			continue
		}
		_, err := f.WriteAt(make([]byte, PageSize), int64(k)*PageSize)
		if err == nil {
			err = f.Sync()
		}
		if err != nil {
			return fmt.Errorf("tree: meta page %d doesn't count, and can't be written: %w", k, errors.Join(err, m.readErrs[k]))
		}
	}
	return nil
}

func (m *metas) decodeSlot(k int, page []byte) {
	s, err := decodeMeta(page)
	if m.readErrs[k] != nil {
		err = m.readErrs[k]
	}
	if err == nil && int64(s.pages)*PageSize > m.size {
		err = fmt.Errorf("%w: %d pages, the file has %d", ErrDamaged, s.pages, m.size/PageSize)
	}
	m.highest = max(m.highest, s.ckpt)
	m.bad[k] = err
	if err == nil {
		m.slots[k] = s
	}
}

// unusable says why neither slot can be used, nil if one can.
func (m *metas) unusable() error {
	for _, err := range m.bad {
		if errors.Is(err, ErrNewer) {
			return err
		}
	}
	err := m.bad[0]
	if errors.Is(err, ErrForeign) && errors.Is(m.bad[1], ErrDamaged) {
		err = m.bad[1]
	}
	switch {
	case m.slots[0].ckpt != 0 || m.slots[1].ckpt != 0:
		return nil
	case errors.Is(err, ErrOCaml):
		return err
	case errors.Is(err, ErrForeign):
		return fmt.Errorf("%w; check which file the configuration names, and move this one away", err)
	default:
		return fmt.Errorf("%w, in both slots", err)
	}
}

// syncMarkerMagic begins the sync marker, the page after the meta slots: magic, the number of
// the last checkpoint whose sync returned, CRC32C. The marker needs no sync of its own: it is
// written after that sync, so it is true whenever it can be read.
var syncMarkerMagic = []byte("ARKSYNC\n")

func encodeSyncMarker(ckpt uint64) []byte {
	b := make([]byte, PageSize)
	copy(b, syncMarkerMagic)
	le.PutUint64(b[8:], ckpt)
	le.PutUint32(b[16:], checksum(b[:16]))
	return b
}

func decodeSyncMarker(b []byte) uint64 {
	if len(b) < PageSize || !bytes.Equal(b[:8], syncMarkerMagic) || le.Uint32(b[16:]) != checksum(b[:16]) {
		return 0
	}
	return le.Uint64(b[8:])
}

// newestOf returns the index of the slot with the higher checkpoint number.
func newestOf(slots *[2]metaPage) int {
	if slots[1].ckpt > slots[0].ckpt {
		return 1
	}
	return 0
}

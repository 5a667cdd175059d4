package tree

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/remedy"
)

// The first two pages of the file are the meta slots, and the third is the sync marker. Checkpoints
// alternate between the two slots, and readMetas selects the slot to use at startup. A version 1
// meta page has this layout:
//
//	+0  magic 8 | +8 version u32 | +12 flags u32 (1: installed) | +16 checkpoint u64 | +24 applied u64
//	+32 root pointer 40 | +72 height u32 | +76 pages u32 | +80 free list ref 16
//	+96 state length u32 | +100 state | … | +4092 CRC32C of the preceding bytes
//
// Version 2 is used if Meta.Extra is not empty. It replaces the inline state with a reference to a
// blob (see extra.go):
//
//	+100 blob 20 | +120 length of Extra u32
//
// Version 3 is used if Meta.TwoTrees is set. It always has the fields of version 2, followed by the
// root of the second tree (see second.go):
//
//	+124 root pointer of the second tree 40 | +164 height of the second tree u32
//
// Version 4 is used if Meta.Packed is set. It has the fields of version 3, and flag 2 indicates
// Meta.TwoTrees.
//
// In every version, flag 4 indicates Meta.UnverifiedCopy. Release 0.3.0 ignores that flag.
const (
	metaVersion     = 1
	blobVersion     = 2
	twoTreesVersion = 3
	packedVersion   = 4
	twoTreesFlag    = 2
	unverifiedFlag  = 4
	metaState       = 100
	metaSecond      = 124
	metaCRC         = PageSize - 4

	// MaxState is the maximum length of Meta.State, in bytes.
	MaxState = metaCRC - metaState
)

var metaMagic = []byte("ARKTREE\n")

// HasMagic reports whether b starts with the magic bytes of a store file.
func HasMagic(b []byte) bool { return bytes.HasPrefix(b, metaMagic) }

// HeaderBytes is the number of bytes that PeekHeader needs.
const HeaderBytes = 2 * PageSize

// Header describes the latest checkpoint of a store file.
type Header struct {
	Applied  core.Instance // last log instance included in the checkpoint
	Keys     uint64        // number of keys in the first tree
	TwoTrees bool          // see Meta.TwoTrees
}

// PeekHeader describes a store file that begins with b. It is meant for a completed copy that cannot
// be opened, such as one in a pipe.
func PeekHeader(b []byte) (Header, error) {
	var slots [2]metaPage
	var err error
	slots[0], err = decodeMeta(b)
	slots[1], _ = decodeMeta(b[min(len(b), PageSize):]) // an invalid slot is zero
	newest := &slots[newestOf(&slots)]
	if newest.ckpt == 0 {
		return Header{}, err
	}
	return Header{Applied: newest.Applied, Keys: newest.root.keys, TwoTrees: newest.TwoTrees}, nil
}

// Meta is the metadata that is stored with a checkpoint.
type Meta struct {
	Applied core.Instance // last log instance included in the checkpoint
	// Installed is set if the state was installed from a snapshot instead of being built from the
	// local log.
	Installed bool
	// UnverifiedCopy is set if the state descends from a snapshot that no majority has confirmed.
	UnverifiedCopy bool
	State          []byte // opaque caller data, at most MaxState bytes
	// Extra holds up to MaxExtra additional bytes of caller data. Every checkpoint rewrites them to
	// separate pages.
	Extra []byte
	// TwoTrees indicates that the file has a second tree, which may be empty. Versions that support
	// only one tree refuse to open such a file. Once set, TwoTrees must be set in every later
	// checkpoint.
	TwoTrees bool
	// Packed selects the layout in which values share pages, and split values have their heads in
	// the leaves. Existing entries keep their layout until they are overwritten. Once a checkpoint has
	// set Packed, all later checkpoints have it too.
	Packed bool
}

// stateInBlob reports whether the format has no space for State in the meta page.
func (m *Meta) stateInBlob() bool { return m.TwoTrees || m.Packed }

// rootInfo holds the root pointer and height of a tree. The zero value represents an empty tree.
type rootInfo struct {
	root   pointer
	height int
}

func (t rootInfo) put(b []byte) {
	t.root.put(b)
	le.PutUint32(b[40:], uint32(t.height))
}

func getRootInfo(b []byte) rootInfo { return rootInfo{getPointer(b), int(le.Uint32(b[40:]))} }

// valid reports whether the height is in range and consistent with the root pointer.
func (t rootInfo) valid() bool { return t.height <= maxHeight && (t.height == 0) == (t.root.page == 0) }

// metaPage is a decoded meta slot. If the state is stored in a blob, State and Extra are empty
// until readStateBlob is called.
type metaPage struct {
	Meta
	ckpt     uint64 // checkpoint number, or 0 if the slot is invalid
	rootInfo        // root of the first tree
	second   rootInfo
	pages    uint32
	freeList ref
	blob     stateBlob
}

func (m *metaPage) encode() []byte {
	if len(m.State) > MaxState {
		assertf("Meta.State has %d bytes, which exceeds MaxState", len(m.State))
	}
	b := make([]byte, PageSize)
	copy(b, metaMagic)
	if m.Installed {
		le.PutUint32(b[12:], 1)
	}
	if m.UnverifiedCopy {
		b[12] |= unverifiedFlag
	}
	le.PutUint64(b[16:], m.ckpt)
	le.PutUint64(b[24:], uint64(m.Applied))
	m.rootInfo.put(b[32:])
	le.PutUint32(b[76:], m.pages)
	m.freeList.put(b[80:])
	m.putState(b)
	le.PutUint32(b[metaCRC:], checksum(b[:metaCRC]))
	return b
}

// putState encodes the version-dependent part of the meta page: the format version, the state or
// its blob reference, and the root of the second tree.
func (m *metaPage) putState(b []byte) {
	if !m.blob.valid() && !m.stateInBlob() {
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
	if m.Packed {
		le.PutUint32(b[8:], packedVersion)
	}
	if m.Packed && m.TwoTrees {
		b[12] |= twoTreesFlag
	}
}

// getState decodes the fields written by putState. It returns false if a length or the blob
// reference is invalid.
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
	m.Packed = le.Uint32(b[8:]) == packedVersion
	m.TwoTrees = le.Uint32(b[8:]) == twoTreesVersion || m.Packed && b[12]&twoTreesFlag != 0
	if m.TwoTrees {
		m.second = getRootInfo(b[metaSecond:])
	}
	return (m.stateInBlob() || extra > 0) && extra <= MaxExtra && m.blob.valid() == (n+extra > 0) && !m.blob.more
}

// decodeMeta decodes a meta slot. It returns an error for invalid input and never panics.
func decodeMeta(b []byte) (metaPage, error) {
	if bytes.HasPrefix(b, []byte("ToKyO CaBiNeT")) {
		return metaPage{}, ErrOCaml
	}
	if len(b) < PageSize {
		return metaPage{}, fmt.Errorf("%w: meta page is truncated to %d bytes", ErrDamaged, len(b))
	}
	b = b[:PageSize]
	switch {
	case !bytes.Equal(b[:8], metaMagic):
		return metaPage{}, fmt.Errorf("%w: the magic number does not match", ErrForeign)
	case le.Uint32(b[metaCRC:]) != checksum(b[:metaCRC]):
		return metaPage{}, fmt.Errorf("%w: meta page checksum mismatch", ErrDamaged)
	case le.Uint32(b[8:]) < metaVersion || le.Uint32(b[8:]) > packedVersion:
		return metaPage{}, remedy.Wrap(fmt.Errorf("%w: found version %d, but this binary supports only up to "+
			"version %d", ErrNewer, le.Uint32(b[8:]), packedVersion),
			remedy.Do("start a newer version of arakoon"))
	}
	m := metaPage{ckpt: le.Uint64(b[16:]), rootInfo: getRootInfo(b[32:]), pages: le.Uint32(b[76:]), freeList: getRef(b[80:])}
	if m.ckpt == 0 || !m.getState(b) || m.pages < firstPage || !m.rootInfo.valid() || !m.second.valid() {
		return metaPage{}, fmt.Errorf("%w: meta page has invalid fields", ErrDamaged)
	}
	m.Applied = core.Instance(le.Uint64(b[24:]))
	m.Installed = le.Uint32(b[12:])&1 != 0
	m.UnverifiedCopy = b[12]&unverifiedFlag != 0
	return m, nil
}

// metas holds the decoded file header: both meta slots, validated against the sync marker.
type metas struct {
	slots [2]metaPage
	bad   [2]error
	size  int64 // file size in bytes
	// readErrs holds the I/O error for each header page that could not be read.
	readErrs [firstPage]error
	// highest is the highest checkpoint number in either slot, including a rejected slot.
	highest uint64
	// newestUnsynced is true if the newest meta slot was rejected because it is not known to have
	// been synced.
	newestUnsynced bool
	// rejected marks the header pages that are unreadable or contain a rejected meta page.
	rejected [firstPage]bool
}

// readMetas reads both meta slots and the file size. It returns ErrNewer if either slot has a newer
// format. If neither slot is usable, it returns the more informative of the two errors.
//
// The newest meta page may be visible in the operating system's page cache even though a failed
// fsync has lost pages that it refers to. It is therefore used only if the sync marker contains its
// checkpoint number, or if the other slot is invalid. Otherwise the older checkpoint is used, and
// the caller replays the log from there.
func readMetas(f disk.File) (m metas, err error) {
	if m.size, err = f.Size(); err != nil {
		return m, fmt.Errorf("tree: cannot determine the size of the store file: %w", err)
	}
	var front [firstPage][]byte
	for k := range front {
		if front[k], err = m.readStable(f, k); err != nil {
			return m, fmt.Errorf("tree: cannot read the meta pages: %w", err)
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

// maxMetaRereads is the maximum number of times that readStable rereads a page.
const maxMetaRereads = 4

// readStable reads header page k until two consecutive reads return the same data, with at most
// maxMetaRereads retries. This prevents a single misdirected read from determining which checkpoint
// is used. A page that fails with an I/O error is treated as corrupt.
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
		m.readErrs[k] = fmt.Errorf("%w: cannot read a header page: %w", ErrDamaged, err)
		return nil, nil
	case errors.Is(err, io.EOF):
		return page, nil
	}
	return page, err
}

// zeroRejected overwrites the rejected header pages with zeros and syncs them. Otherwise a slot
// that was rejected because of a transient read error could be accepted at the next startup, after
// the pages of its checkpoint have been overwritten.
func (m *metas) zeroRejected(f disk.File) error {
	for k, rejected := range m.rejected {
		if !rejected {
			continue
		}
		_, err := f.WriteAt(make([]byte, PageSize), int64(k)*PageSize)
		if err == nil {
			err = f.Sync()
		}
		if err != nil {
			return fmt.Errorf("tree: cannot overwrite rejected meta page %d: %w", k, errors.Join(err, m.readErrs[k]))
		}
	}
	return nil
}

// checkFileSize returns ErrDamaged if a file of the given size in bytes lacks pages of the checkpoint.
func (m *metaPage) checkFileSize(size int64) error {
	if int64(m.pages)*PageSize > size {
		return fmt.Errorf("%w: meta page records %d pages, but the file has only %d", ErrDamaged, m.pages, size/PageSize)
	}
	return nil
}

func (m *metas) decodeSlot(k int, page []byte) {
	s, err := decodeMeta(page)
	if m.readErrs[k] != nil {
		err = m.readErrs[k]
	}
	if err == nil {
		err = s.checkFileSize(m.size)
	}
	m.highest = max(m.highest, s.ckpt)
	m.bad[k] = err
	if err == nil {
		m.slots[k] = s
	}
}

// unusable returns the reason why the file cannot be opened: either slot has a newer format, or
// both slots are invalid. Otherwise it returns nil.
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
		return remedy.Wrap(err,
			remedy.Do("check the path in the configuration file. If it is correct, move this file to a safe place "+
				"and start the node, which rebuilds the store from its log or from a peer. If it has neither, run "+
				"arakoon cluster recover"))
	default:
		return fmt.Errorf("%w (both meta slots are invalid)", err)
	}
}

// syncMarkerMagic identifies the sync marker, which is the page after the meta slots. The marker
// contains the magic, the number of the last checkpoint that was synced successfully, and a CRC32C.
// The marker itself does not need to be synced. It is written after the checkpoint's fsync has
// returned, so it is correct whenever it is readable.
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

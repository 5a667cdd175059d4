package recovery

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/le"
	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/core/tlog"
)

// The log and the store may be on different disks, so no single rename can replace both. An intent
// file in the log directory records the decision, and its name records the progress:
//
//	RECOVERY.tmp  The new store is durable under its work name. Nothing is decided yet.
//	RECOVERY.1    The old files are being renamed. No new file has its final name.
//	RECOVERY.2    All old files are renamed. The new store and log are being put in place.
//
// Each step is repeated after a crash. Without the second name, a repeated first step could not
// distinguish the new files from the old ones.
//
// The commit point is the first rename of an old file. Until then Resume discards the intent, because
// the operator sees unchanged files and may have brought the old cluster back in the meantime.
//
// A restore has no old files. It creates its temporary intent file before anything else, and its commit
// point is the rename to RECOVERY.2:
//
//	RESTORE.tmp   A restore has begun. The node refuses to start, because it would otherwise join the
//	              other empty nodes in a new cluster, and serve without any data.
const (
	intentRestore  = "RESTORE.tmp"
	intentTemp     = "RECOVERY.tmp"
	intentRenaming = "RECOVERY.1"
	intentPlacing  = "RECOVERY.2"

	workSuffix = ".recovering"
)

// intent holds everything that is needed to complete a recovery once the new store is written.
type intent struct {
	node   string
	suffix string // for the names of the old files, or empty for a restore
	seed   tlog.Seed
}

func (in *intent) isRestore() bool { return in.suffix == "" }

// firstNames returns the names that the intent file has before and after it is committed.
func (in *intent) firstNames() (temp, committed string) {
	if in.isRestore() {
		return intentRestore, intentPlacing
	}
	return intentTemp, intentRenaming
}

const intentMagic = "ARKRECOV\x01"

// encode returns the contents of the intent file, in little-endian byte order:
//
//	magic and version, incarnation [16]byte, commit u64, round u64, member u32
//	node, suffix, genesis and setting, each a u32 length and bytes
//	CRC32 of the above
func (in *intent) encode() []byte {
	e := binary.LittleEndian
	state := in.seed.State
	b := append([]byte(intentMagic), in.seed.Incarnation[:]...)
	b = e.AppendUint64(b, uint64(state.Commit))
	b = e.AppendUint64(b, state.Promised.Round)
	b = e.AppendUint32(b, uint32(state.Promised.Member))
	for _, field := range [][]byte{[]byte(in.node), []byte(in.suffix), core.EncodeGenesis(nil, in.seed.Genesis), in.seed.Setting} {
		b = append(e.AppendUint32(b, uint32(len(field))), field...)
	}
	return e.AppendUint32(b, crc32.ChecksumIEEE(b))
}

var errIntent = errors.New("the file is corrupt")

func decodeIntent(b []byte) (*intent, error) {
	n := len(b) - crc32.Size
	if n < len(intentMagic) || string(b[:len(intentMagic)]) != intentMagic || crc32.ChecksumIEEE(b[:n]) != binary.LittleEndian.Uint32(b[n:]) {
		return nil, errIntent
	}
	d := le.Reader{Rest: b[len(intentMagic):n]}
	field := func() []byte { return d.Take(int(d.U32())) }
	in := &intent{}
	copy(in.seed.Incarnation[:], d.Take(len(in.seed.Incarnation)))
	in.seed.State.Commit = core.Instance(d.U64())
	in.seed.State.Promised = core.Ballot{Round: d.U64(), Member: core.MemberID(d.U32())}
	in.node = string(field())
	in.suffix = string(field())
	genesis := field()
	in.seed.Setting = field()
	if !d.Done() {
		return nil, errIntent
	}
	var err error
	in.seed.Genesis, err = core.DecodeGenesis(genesis)
	return in, err
}

func workFile(files replica.Files) replica.File {
	return replica.File{Disk: files.Stores[0].Disk, Path: files.Stores[0].Path + workSuffix}
}

// removeWorkFiles removes the files of a recovery that did not reach its commit point.
func removeWorkFiles(files replica.Files) error {
	work := workFile(files)
	for _, f := range []replica.File{{Disk: files.Log, Path: path.Join(files.LogDir, intentTemp)}, work, {Disk: work.Disk, Path: work.Path + ".part"}} {
		found, err := disk.Exists(f.Disk, f.Path)
		if found {
			err = f.Disk.Remove(f.Path)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// prepare durably writes the intent under its temporary name.
func (in *intent) prepare(files replica.Files) error {
	if err := files.Log.MkdirAll(files.LogDir); err != nil {
		return err
	}
	temp, _ := in.firstNames()
	return disk.WriteFile(files.Log, path.Join(files.LogDir, temp), in.encode())
}

// commit decides the recovery and completes it.
func (in *intent) commit(files replica.Files, random func([]byte)) error {
	temp, committed := in.firstNames()
	err := files.Log.Rename(path.Join(files.LogDir, temp), path.Join(files.LogDir, committed))
	if err == nil {
		err = in.complete(files, committed, random)
	}
	return in.interrupted(err)
}

func (in *intent) interrupted(err error) error {
	if err == nil {
		return nil
	}
	if in.isRestore() {
		return remedy.Wrap(fmt.Errorf("the restore was interrupted: %w", err),
			remedy.Do("correct the cause, and repeat %s", remedy.Command("arakoon restore")))
	}
	return fmt.Errorf("the recovery was interrupted, and nothing was deleted: %w. Next: correct the cause, and repeat arakoon cluster recover --yes. If files have already been renamed, starting the node also completes the recovery, without asking the members", err)
}

// complete performs the steps that remain if the intent file has the given name.
func (in *intent) complete(files replica.Files, name string, random func([]byte)) error {
	d := files.Log
	dir := files.LogDir
	// The name of the intent file must be durable before any step that depends on it is.
	if err := d.SyncDir(dir); err != nil {
		return err
	}
	if name == intentRenaming {
		if err := replica.RenameAside(files, in.suffix); err != nil {
			return err
		}
		if err := d.Rename(path.Join(dir, intentRenaming), path.Join(dir, intentPlacing)); err != nil {
			return err
		}
		return in.complete(files, intentPlacing, random)
	}
	if err := placeStore(files); err != nil {
		return err
	}
	if err := tlog.Create(d, tlog.Options{Dir: dir, ClusterID: in.seed.Genesis.ClusterID, Node: in.node, Rand: random}, in.seed); err != nil {
		return err
	}
	if err := d.Remove(path.Join(dir, intentPlacing)); err != nil {
		return err
	}
	return d.SyncDir(dir)
}

// placeStore durably gives the work file the name of the store file, unless it already has it.
func placeStore(files replica.Files) error {
	work := workFile(files)
	found, err := disk.Exists(work.Disk, work.Path)
	if found {
		err = work.Disk.Rename(work.Path, files.Stores[0].Path)
	}
	if err != nil {
		return err
	}
	return work.Disk.SyncDir(path.Dir(work.Path))
}

// Interrupted reports whether the files are those of a recovery that Resume must complete.
func Interrupted(files replica.Files) (bool, error) {
	name, err := findIntent(files)
	return name != "", err
}

func findIntent(files replica.Files) (string, error) {
	for _, name := range []string{intentPlacing, intentRenaming} {
		if found, err := disk.Exists(files.Log, path.Join(files.LogDir, name)); found || err != nil {
			return name, err
		}
	}
	return "", nil
}

// Pending returns the recovery that Resume would complete, or nil if there is none. It does not modify
// any file.
func Pending(files replica.Files) (*Result, error) {
	in, _, err := committedIntent(files)
	if in == nil {
		return nil, err
	}
	return in.result(), nil
}

// committedIntent returns the name of the intent file, or "" if there is none. It returns the intent
// itself only if the recovery has passed its commit point.
func committedIntent(files replica.Files) (in *intent, name string, err error) {
	restoring, err := disk.Exists(files.Log, path.Join(files.LogDir, intentRestore))
	if err != nil {
		return nil, "", err
	}
	if restoring {
		return nil, "", ErrRestoreInterrupted
	}
	if in, name, err = readPendingIntent(files); in == nil || name == intentPlacing {
		return in, name, err
	}
	for _, f := range append(slices.Clone(files.Stores), replica.File{Disk: files.Log, Path: path.Join(files.LogDir, name)}) {
		names, err := f.Disk.List(path.Dir(f.Path))
		if err != nil && !errors.Is(err, disk.ErrNotExist) {
			return nil, "", err
		}
		if slices.ContainsFunc(names, func(n string) bool { return strings.Contains(n, in.suffix) }) {
			return in, name, nil
		}
	}
	return nil, name, nil
}

// readPendingIntent returns the intent that has lost its temporary name and its current name, or nil and
// "" if there is none.
func readPendingIntent(files replica.Files) (in *intent, name string, err error) {
	if name, err = findIntent(files); name == "" || err != nil {
		return nil, "", err
	}
	if in, err = readIntent(files.Log, path.Join(files.LogDir, name)); err != nil {
		return nil, "", fmt.Errorf("cannot complete an interrupted recovery: %s: %w. Next: copy the old files, without their suffix .aside-recovered-*, to another directory, move everything out of this one, and run arakoon cluster recover --from with that directory", name, err)
	}
	return in, name, nil
}

func (in *intent) result() *Result {
	return &Result{Genesis: in.seed.Genesis, Suffix: in.suffix, Others: decoded(in.seed.Setting).Members.Learners}
}

// Resume completes a recovery that was interrupted after its commit point, and returns nil if there
// is none. It removes the remains of an attempt that was interrupted earlier. A host must call Resume before
// it opens the log or the store, and must not hold the lock on the log directory.
//
// Resume completes a restore in the same way. If that was interrupted before its commit point, Resume
// returns ErrRestoreInterrupted.
func Resume(files replica.Files, random func([]byte)) (_ *Result, err error) {
	lock, err := files.Log.Lock(files.LogDir)
	if errors.Is(err, disk.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, lock.Unlock()) }()
	in, name, err := committedIntent(files)
	if err != nil {
		return nil, err
	}
	if in == nil {
		return nil, discard(files, name)
	}
	if err := in.complete(files, name, random); err != nil {
		return nil, in.interrupted(err)
	}
	return in.result(), nil
}

// discard removes the intent file with the given name, if there is one, and the work files. An intent
// that reappears after a power loss is discarded again, because no file has its suffix.
func discard(files replica.Files, name string) error {
	if name != "" {
		if err := files.Log.Remove(path.Join(files.LogDir, name)); err != nil {
			return err
		}
	}
	return removeWorkFiles(files)
}

func readIntent(d disk.Disk, name string) (*intent, error) {
	f, err := d.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // the file was only read
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	b := make([]byte, min(size, 2*core.MaxGenesisBytes))
	if _, err := f.ReadAt(b, 0); err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	return decodeIntent(b)
}

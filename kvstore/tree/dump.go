package tree

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"

	"github.com/openvstorage/arakoon-go/core/disk"
)

// SlotStat describes one of the two meta slots.
type SlotStat struct {
	Checkpoint uint64 // checkpoint number
	// Meta is the checkpoint's metadata. State and Extra are omitted if they are stored outside the
	// meta page.
	Meta   Meta
	Newest bool
	Bad    string // reason why the slot is invalid, or empty if it is valid
}

// FileStat holds the statistics returned by Stat.
type FileStat struct {
	FileBytes int64
	Pages     uint64
	Height    int
	Keys      uint64
	Sum       Digest
	// Second holds the key count and digest of the second tree. The Height, Keys and Sum fields of
	// FileStat describe only the first tree, whereas the page counts cover both.
	Second        Totals
	LeafPages     uint64
	BranchPages   uint64
	OverflowPages uint64 // pages of blobs and packs
	FreePages     uint64
	FreeListPages uint64 // pages that store the free list
	ToFree        uint64 // number of deleted subtrees whose pages have not been freed yet
	LeafFill      int    // average utilization of leaf pages, in percent
	Slots         [2]SlotStat
}

// inspection is a store file opened by Stat, Rescue or Dump.
type inspection struct {
	metas
	file disk.File
	f    *pageReader
	m    *metaPage
	// damaged is an optional callback that receives the error for each unreadable page. If it is
	// set, a traversal skips such pages. Otherwise it stops at the first error.
	damaged func(error)
}

func inspect(d disk.Disk, path string) (*inspection, error) {
	file, err := d.Open(path)
	if err != nil {
		return nil, fmt.Errorf("tree: %s: %w", path, err)
	}
	o := &inspection{file: file, f: &pageReader{file: file}}
	if o.metas, err = readMetas(file); err != nil {
		file.Close()
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	o.m = &o.slots[newestOf(&o.slots)]
	return o, nil
}

// Stat scans the store file at path and returns statistics about its pages and keys.
func Stat(d disk.Disk, path string) (FileStat, error) {
	o, err := inspect(d, path)
	if err != nil {
		return FileStat{}, err
	}
	defer o.file.Close()
	st := FileStat{Pages: uint64(o.m.pages), Height: o.m.height, Keys: o.m.root.keys, Sum: o.m.root.sum, Second: o.m.second.root.totals()}
	if st.FileBytes, err = o.file.Size(); err != nil {
		return FileStat{}, fmt.Errorf("tree: %s: %w", path, err)
	}
	for k := range st.Slots {
		st.Slots[k] = SlotStat{Checkpoint: o.slots[k].ckpt, Meta: o.slots[k].Meta, Newest: o.m == &o.slots[k]}
		if o.bad[k] != nil {
			st.Slots[k].Bad = o.bad[k].Error()
		}
	}
	l, err := o.f.readFreeList(o.m)
	if err != nil {
		return FileStat{}, err
	}
	st.FreePages = l.allocator.availPages + l.allocator.pendingPages
	st.FreeListPages = uint64(len(l.chain))
	st.ToFree = uint64(len(l.toFree))
	st.OverflowPages = uint64(o.m.blob.pages)
	for _, state := range l.packs.states {
		st.OverflowPages += uint64(state.pages())
	}
	used := uint64(0)
	count := func(page []byte, level int) error {
		if level > 0 {
			st.BranchPages++
			return nil
		}
		st.LeafPages++
		used += uint64(cellOffset(page, pageCount(page)))
		for i := range pageCount(page) {
			if e := leafEntry(page, i); e.blob.valid() {
				if err := o.f.runsOf(e.blob, func(_ uint32, n int) { st.OverflowPages += uint64(n) }); err != nil {
					return err
				}
			}
		}
		return nil
	}
	err = errors.Join(o.walk(o.m.root.ref, o.m.height-1, count), o.walk(o.m.second.root.ref, o.m.second.height-1, count))
	if st.LeafPages > 0 {
		st.LeafFill = int(used * 100 / (st.LeafPages * PageSize))
	}
	return st, err
}

// walk calls fn for every page of the subtree at r, in pre-order.
func (o *inspection) walk(r ref, level int, fn func(page []byte, level int) error) error {
	if level < 0 {
		return nil
	}
	page := make([]byte, PageSize)
	if err := o.f.read(page, r, nodeKind(level), level); err != nil {
		if o.damaged == nil {
			return err
		}
		o.damaged(err)
		return nil
	}
	if err := fn(page, level); err != nil || level == 0 {
		return err
	}
	for i := range pageCount(page) {
		if err := o.walk(branchChild(page, i).ptr.ref, level-1, fn); err != nil {
			return err
		}
	}
	return nil
}

// Rescue salvages the readable entries of a damaged store file. It calls begin with the file's
// metadata, which omits State and Extra if they are stored in a blob. It then calls fn, unless it
// is nil, for every readable entry of the first tree in key order. For each unreadable page or
// entry, it calls damaged with the error and continues.
func Rescue(d disk.Disk, path string, begin func(Meta), fn func(key, value []byte) error, damaged func(error)) error {
	o, err := inspect(d, path)
	if err != nil {
		return err
	}
	defer o.file.Close()
	begin(o.m.Meta)
	if fn == nil {
		return nil
	}
	return o.rescue(o.m.rootInfo, fn, damaged)
}

// RescueSecond is like Rescue, but reads the second tree.
func RescueSecond(d disk.Disk, path string, fn func(key, value []byte) error, damaged func(error)) error {
	o, err := inspect(d, path)
	if err != nil {
		return err
	}
	defer o.file.Close()
	return o.rescue(o.m.second, fn, damaged)
}

func (o *inspection) rescue(t rootInfo, fn func(key, value []byte) error, damaged func(error)) error {
	o.damaged = damaged
	return o.walk(t.root.ref, t.height-1, func(page []byte, level int) error {
		for i := 0; level == 0 && i < pageCount(page); i++ {
			e := leafEntry(page, i)
			key, err := o.f.fullKey(e.key, e.keyLen, e.blob)
			if err != nil {
				damaged(err)
				continue
			}
			value, err := o.f.value(&e)
			if err != nil {
				damaged(fmt.Errorf("cannot read the value of key %.40q: %w", key, err))
				continue
			}
			if err := fn(key, value); err != nil {
				return err
			}
		}
		return nil
	})
}

// Dump writes a text description of the meta slots, pages and keys of a store file to w. Values are
// included only if values is set. Meta.Extra may contain secrets, so only its length is printed.
func Dump(w io.Writer, d disk.Disk, path string, values bool) error {
	o, err := inspect(d, path)
	if err != nil {
		return err
	}
	defer o.file.Close()
	out := bufio.NewWriter(w)
	for k := range o.slots {
		if o.bad[k] != nil {
			fmt.Fprintf(out, "meta %d bad: %v\n", k, o.bad[k])
			continue
		}
		m := &o.slots[k]
		fmt.Fprintf(out, "meta %d checkpoint=%d instance=%d installed=%v keys=%d digest=%v pages=%d height=%d\n",
			k, m.ckpt, m.Applied, m.Installed, m.root.keys, m.root.sum, m.pages, m.height)
	}
	if b := o.m.blob; b.valid() {
		fmt.Fprintf(out, "state page=%d pages=%d extra=%d bytes\n", b.page, b.pages, b.extraBytes)
	}
	if l, err := o.f.readFreeList(o.m); err != nil {
		fmt.Fprintf(out, "free list: %v\n", err)
	} else {
		fmt.Fprintf(out, "free list pages=%d free=%d waiting=%d to_free=%d\n", len(l.chain), l.allocator.availPages, l.allocator.pendingPages, len(l.toFree))
	}
	dump := func(page []byte, level int) error { return o.dumpPage(out, page, level, values) }
	err = o.walk(o.m.root.ref, o.m.height-1, dump)
	if t := o.m.second; err == nil && o.m.TwoTrees {
		fmt.Fprintf(out, "second tree keys=%d digest=%v height=%d\n", t.root.keys, t.root.sum, t.height)
		err = o.walk(t.root.ref, t.height-1, dump)
	}
	return cmp.Or(err, out.Flush())
}

func (o *inspection) dumpPage(out io.Writer, page []byte, level int, values bool) error {
	fmt.Fprintf(out, "page %d %v level=%d cells=%d checkpoint=%d\n", le.Uint32(page[4:]), kind(page[0]), level, pageCount(page), le.Uint64(page[8:]))
	for i := range pageCount(page) {
		if level > 0 {
			c := branchChild(page, i)
			fmt.Fprintf(out, "  %q -> page %d keys=%d digest=%v\n", c.key, c.ptr.page, c.ptr.keys, c.ptr.sum)
			continue
		}
		e := leafEntry(page, i)
		key, err := o.f.fullKey(e.key, e.keyLen, e.blob)
		if err != nil {
			return err
		}
		if !values {
			fmt.Fprintf(out, "  %q value=%d bytes\n", key, e.valueLen)
			continue
		}
		value, err := o.f.value(&e)
		if err != nil {
			return err
		}
		fmt.Fprintf(out, "  %q = %q\n", key, value)
	}
	return nil
}

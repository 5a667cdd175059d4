package tree

import (
	"bytes"
	"fmt"

	"github.com/openvstorage/arakoon-go/core/disk"
)

// Finding describes a problem found by Check.
type Finding struct {
	Page uint64 // affected page, or 0 if the problem is not specific to one page
	Text string
}

// Report is the result of Check.
type Report struct {
	Meta      Meta
	Keys      uint64
	Sum       Digest
	Second    Totals // key count and digest of the second tree
	Pages     uint64
	FreePages uint64
	Findings  []Finding // problems found, at most 100
	More      int       // number of findings omitted from Findings
	// Notes lists anomalies that may result from an ordinary power loss rather than from
	// corruption. An example is a meta slot that is invalid or not known to have been synced, in
	// which case the other slot is used.
	Notes []string
}

const maxFindings = 100

// Clean reports whether Check found no problems.
func (r Report) Clean() bool { return len(r.Findings) == 0 }

// checker holds the state of a call to Check.
type checker struct {
	f        *pageReader
	m        *metaPage
	report   Report
	seen     []uint64 // bitmap of the pages that are accounted for
	done     uint64
	progress func(done, total uint64)
	lastKey  []byte // previous key, used to verify the key order
	hasLast  bool
	scratch  []byte
	inSecond bool
	// packs holds the units of each pack that the free list records and no cell has accounted for yet.
	// It is nil if the free list is unreadable.
	packs *packTable
}

func (c *checker) addFinding(page uint32, format string, args ...any) {
	if len(c.report.Findings) == maxFindings {
		c.report.More++
		return
	}
	c.report.Findings = append(c.report.Findings, Finding{Page: uint64(page), Text: fmt.Sprintf(format, args...)})
}

// Check verifies the newest usable checkpoint of a store file, which must not be open for writing.
// It verifies the checksums of all pages in use and the key order, recomputes key counts and
// digests from the entries, and checks that every page is either reachable or free, exactly once.
//
// Check returns an error only if it cannot open the file or finds no usable meta page. All other
// problems are reported as findings. If progress is non-nil, it is called periodically with the
// number of pages checked and the total number of pages.
func Check(d disk.Disk, path string, progress func(done, total uint64)) (Report, error) {
	o, err := inspect(d, path)
	if err != nil {
		return Report{}, err
	}
	defer o.file.Close()
	newest := newestOf(&o.slots)
	c := &checker{f: o.f, m: o.m, progress: progress}
	c.seen = make([]uint64, c.m.pages/64+1)
	c.claim(extent{0, firstPage}, "a meta page")
	c.state()
	c.report.Meta = c.m.Meta
	c.report.Pages = uint64(c.m.pages)
	if other := o.bad[1-newest]; other != nil {
		c.report.Notes = append(c.report.Notes, fmt.Sprintf("meta slot %d is invalid: %v", 1-newest, other))
	}
	if o.newestUnsynced {
		c.report.Notes = append(c.report.Notes,
			fmt.Sprintf("checkpoint %d is ignored because its fsync is not known to have completed", o.highest))
	}
	list, err := c.f.readFreeList(c.m)
	if err == nil {
		c.claimPacks(&list.packs)
	}
	first := c.tree(c.m.rootInfo)
	c.report.Keys = first.Keys
	c.report.Sum = first.Sum
	c.inSecond = true
	c.report.Second = c.tree(c.m.second)
	if err != nil {
		c.addFinding(c.m.freeList.page, "%v", err)
	} else {
		c.free(list)
	}
	return c.report, nil
}

// claim marks the pages of e as accounted for. It reports a finding if a page is out of range or
// was already claimed, using role to describe the page.
func (c *checker) claim(e extent, role string) {
	for p := e.page; p < e.page+e.n; p++ {
		if p >= c.m.pages {
			c.addFinding(p, "%s is past the end of the file", role)
			return
		}
		if c.seen[p/64]&(1<<(p%64)) != 0 {
			c.addFinding(p, "%s is referenced more than once", role)
			continue
		}
		c.seen[p/64] |= 1 << (p % 64)
		c.done++
		if c.progress != nil && c.done%4096 == 0 {
			c.progress(c.done, uint64(c.m.pages))
		}
	}
}

// state verifies the blob that holds Meta.State and Meta.Extra, if there is one.
func (c *checker) state() {
	if !c.m.blob.valid() {
		return
	}
	c.blob(c.m.blob.blobRef)
	if err := c.m.readStateBlob(c.f); err != nil {
		c.addFinding(c.m.blob.page, "%v", err)
	}
}

// tree verifies all pages reachable from t and returns the recomputed totals.
func (c *checker) tree(t rootInfo) Totals {
	if t.height == 0 {
		return Totals{}
	}
	c.hasLast = false
	return c.page(t.root, t.height-1, nil, Bound{}).totals()
}

// page verifies the subtree at ptr and returns a pointer with the recomputed key count, digest and
// overflow flag.
func (c *checker) page(ptr pointer, level int, lo []byte, hi Bound) pointer {
	got := pointer{ref: ptr.ref}
	c.claim(extent{ptr.page, 1}, "a "+nodeKind(level).String())
	buf := make([]byte, PageSize)
	if err := c.f.read(buf, ptr.ref, nodeKind(level), level); err != nil {
		c.addFinding(ptr.page, "%v", err)
		return ptr
	}
	if level == 0 {
		c.leaf(buf, &got, lo, hi)
	} else {
		c.branch(buf, level, &got, lo, hi)
	}
	if got.keys != ptr.keys || got.sum != ptr.sum || got.overflow != ptr.overflow {
		c.addFinding(ptr.page, "%v has %d keys with digest %v, but its pointer records %d keys with digest %v", nodeKind(level), got.keys, got.sum, ptr.keys, ptr.sum)
	}
	return got
}

func (c *checker) branch(buf []byte, level int, got *pointer, lo []byte, hi Bound) {
	n := pageCount(buf)
	for i := range n {
		child := branchChild(buf, i)
		from := lo
		if i > 0 {
			key, err := c.f.fullKey(child.key, child.keyLen, child.blob)
			if err != nil {
				c.addFinding(got.page, "%v", err)
			}
			from = key
			if child.blob.valid() {
				c.blob(child.blob)
				got.overflow = true
			}
		}
		to := hi
		if i+1 < n {
			next := branchChild(buf, i+1)
			if key, err := c.f.fullKey(next.key, next.keyLen, next.blob); err == nil {
				to = Below(string(key))
			}
		}
		below := c.page(child.ptr, level-1, from, to)
		got.keys += below.keys
		got.sum = got.sum.Add(below.sum)
		got.overflow = got.overflow || below.overflow
	}
}

func (c *checker) leaf(buf []byte, got *pointer, lo []byte, hi Bound) {
	values := c.f.leafValues(buf)
	for i := range values {
		e := leafEntry(buf, i)
		key, err := c.f.fullKey(e.key, e.keyLen, e.blob)
		if err != nil {
			c.addFinding(got.page, "%v", err)
			continue
		}
		switch {
		case c.hasLast && string(c.lastKey) >= string(key):
			c.addFinding(got.page, "key %.40q is not greater than the previous key %.40q", key, c.lastKey)
		case string(key) < string(lo) || !hi.contains(string(key)):
			c.addFinding(got.page, "key %.40q is outside the key range of its leaf", key)
		}
		c.lastKey = append(c.lastKey[:0], key...)
		c.hasLast = true
		c.claimValue(&e)
		got.overflow = got.overflow || e.form != formInline
		value, err := values[i].Read()
		if err != nil {
			c.addFinding(got.page, "%v", err)
			continue
		}
		var digest Digest
		digest, c.scratch = digestFunc(c.inSecond)(c.scratch, string(key), value)
		if e.form != formInline {
			var recorded Digest
			recorded, c.scratch = e.entryDigest(c.scratch)
			if digest != recorded || !bytes.HasPrefix(value, e.head) {
				c.addFinding(got.page, "key %.40q: the value does not match the digest in its cell", key)
			}
		}
		got.keys++
		got.sum = got.sum.Add(digest)
	}
}

// claimPacks marks the pages of all packs as accounted for.
func (c *checker) claimPacks(packs *packTable) {
	c.packs = packs
	for page, state := range packs.states {
		c.claim(extent{uint32(page), uint32(state.pages())}, "a pack page")
	}
}

// claimValue marks the blob or the slot of an entry as accounted for, if it has one.
func (c *checker) claimValue(e *entry) {
	if e.blob.valid() {
		c.blob(e.blob)
	}
	if !e.slot.valid() || c.packs == nil {
		return
	}
	state := c.packs.get(e.slot.page)
	units := unitsOf(e.valueLen)
	if state.units() < units || int(e.slot.offset)+e.valueLen > state.pages()*PageSize {
		c.addFinding(e.slot.page, "key %.40q: the value is missing from the free list's record of its pack", e.key)
		return
	}
	c.packs.store(e.slot.page, newPackState(state.pages(), state.units()-units))
}

func (c *checker) blob(r blobRef) {
	err := c.f.runsOf(r, func(page uint32, n int) { c.claim(extent{page, uint32(n)}, "a blob page") })
	if err != nil {
		c.addFinding(r.page, "%v", err)
	}
}

// free verifies the free list, and then reports the pages that are neither in use nor free.
func (c *checker) free(l *freeList) {
	for _, r := range l.chain {
		c.claim(extent{r.page, 1}, "a free list page")
	}
	for p := uint32(0); p < uint32(len(l.allocator.avail)*64); p++ {
		if l.allocator.isAvailable(p) {
			c.claim(extent{p, 1}, "a free page")
		}
	}
	for _, p := range l.allocator.pending {
		c.claim(p.extent, "a free page")
	}
	c.report.FreePages = l.allocator.availPages + l.allocator.pendingPages
	for _, t := range l.toFree {
		c.unlinked(t)
	}
	for page, state := range c.packs.states {
		if state.units() > 0 {
			c.addFinding(uint32(page), "%d bytes of the pack are neither in use nor free", state.units()*packUnit)
		}
	}
	lost := 0
	for p := range c.m.pages {
		if c.seen[p/64]&(1<<(p%64)) == 0 {
			lost++
			if lost <= 3 {
				c.addFinding(p, "the page is neither in use nor free")
			}
		}
	}
	if lost > 3 {
		c.addFinding(0, "%d pages are neither in use nor free", lost)
	}
}

// unlinked verifies a subtree that has been removed from the tree but not freed yet, and marks its
// pages as accounted for.
func (c *checker) unlinked(t subtree) {
	c.claim(extent{t.page, 1}, "a page to be freed")
	buf := make([]byte, PageSize)
	if err := c.f.read(buf, t.ref, nodeKind(t.level), t.level); err != nil {
		c.addFinding(t.page, "%v", err)
		return
	}
	for i := range pageCount(buf) {
		var e entry
		if t.level == 0 {
			e = leafEntry(buf, i)
		} else {
			child := branchChild(buf, i)
			e.blob = child.blob
			c.unlinked(subtree{ref: child.ptr.ref, level: t.level - 1, overflow: child.ptr.overflow})
		}
		c.claimValue(&e)
	}
}

package mvcc

// Reader provides read access to an ordered key-value map. The map must not change while this
// package reads it. This package never calls a Reader method from within an Ascend callback, and
// never modifies a returned value.
type Reader interface {
	// Get returns the value of key. The value must remain valid until the next call to any method.
	Get(key string) (value []byte, found bool)
	// Ascend calls visit for each key in [from, to) in ascending order, until visit returns false.
	// The upper bound is never empty. The value needs to remain valid only during the call to
	// visit, but the key may be retained.
	Ascend(from, to string, visit func(key string, value []byte) bool)
	// Count returns the number of keys in [from, to).
	Count(from, to string) int
	// Err returns the first read error. After an error, the results of the other methods are
	// undefined.
	Err() error
}

// Space is a writable Reader. An empty Space represents a new key space at revision 1.
type Space interface {
	Reader
	// Set stores value under key. The implementation may retain both arguments without copying
	// them.
	Set(key string, value []byte)
	Delete(key string)
	DeletePrefix(prefix string)
	// Legacy reports whether the cluster was still below protocol version 6 at the update that is
	// being applied. Such an update must have the same result as in release 0.1.0.
	Legacy() bool
}

package mvcc

// Reader is an ordered map of bytes that doesn't change while this package reads it.
// This package never calls a Reader from within Ascend, and never writes to a value.
type Reader interface {
	// Get returns the value of a key. It must stay valid until the next call of any method.
	Get(key string) (value []byte, found bool)
	// Ascend calls visit for the keys in [from, to) in order, until that returns false. to is never
	// empty. The value must stay valid during that call, the key for ever.
	Ascend(from, to string, visit func(key string, value []byte) bool)
	// Count returns the number of keys in [from, to).
	Count(from, to string) int
	// Err returns the first failure of the disk. What was read after it means nothing.
	Err() error
}

// Space is a Reader that can be changed. An empty one is the key space at revision 1.
type Space interface {
	Reader
	// Set may keep both arguments: the value is made for it.
	Set(key string, value []byte)
	Delete(key string)
	DeletePrefix(prefix string)
}

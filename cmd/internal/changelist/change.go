package changelist

import (
	"bytes"
	"cmp"
	"fmt"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// Update describes an update that changed selected keys.
type Update struct {
	Timeline int // number of the archive's timeline
	Instance core.Instance
	Index    int           // position in the batch of the instance, starting at 0
	Shared   bool          // whether the instance has other updates
	Time     core.WallTime // time of the log after the instance
	// User is the caller, or empty for the expiry of a lease, which the master proposes by itself.
	User      string
	Operation string // for example "set", "sequence" or "lease-expiry"
	// Operand is the prefix of an OperationDeletePrefix or the name of an OperationFunction.
	Operand string
}

// Label returns the instance of u, followed by a dot and the index if the instance has other updates.
func (u Update) Label() string {
	if u.Shared {
		return fmt.Sprintf("%d.%d", u.Instance, u.Index)
	}
	return fmt.Sprint(u.Instance)
}

// Author returns the user of u, or "(master)" for the expiry of a lease.
func (u Update) Author() string { return cmp.Or(u.User, "(master)") }

// These are the operations that have an operand.
const (
	OperationDeletePrefix = "delete-prefix"
	OperationFunction     = "user-function"
)

// Change is the change of one key, or a summary of the changes of one kind that an update made.
type Change struct {
	Update
	Kind kvstore.EffectKind
	// Count is the number of keys, and Key and LastKey are the lowest and the highest of them.
	Count        int
	Key, LastKey string
	// Previous and Value are the values before and after the change. They are set only if Count is 1
	// and Query.Values is true.
	Previous, Value []byte
}

// changeOf copies an effect.
func changeOf(u Update, e kvstore.Effect) Change {
	key := strings.Clone(e.Key)
	return Change{Update: u, Kind: e.Kind, Count: 1, Key: key, LastKey: key,
		Previous: bytes.Clone(e.Before.Value), Value: bytes.Clone(e.After.Value)}
}

// add extends the summary c by one key.
func (c *Change) add(key string) {
	c.Count++
	c.Key = min(c.Key, key)
	c.LastKey = max(c.LastKey, key)
	c.Previous = nil
	c.Value = nil
}

// describe sets the fields of u that depend on the cause.
func (u *Update) describe(cause kvstore.Cause) {
	u.Index = cause.Index
	u.Shared = cause.Shared
	u.User = strings.Clone(cause.User)
	u.Operation = operationOf(cause.Update)
	u.Operand = ""
	switch update := cause.Update.(type) {
	case command.DeletePrefix:
		u.Operand = strings.Clone(update.Prefix)
	case command.UserFunction:
		u.Operand = strings.Clone(update.Name)
	default:
	}
	if u.Operation == operationExpiry {
		u.User = ""
	}
}

const (
	operationExpiry = "lease-expiry"
	operationOther  = "update"
)

func operationOf(u command.Update) string {
	switch u := u.(type) {
	case command.Set:
		return "set"
	case command.Delete:
		return "delete"
	case command.DeletePrefix:
		return OperationDeletePrefix
	case command.Confirm:
		return "confirm"
	case command.TestAndSet:
		return "test-and-set"
	case command.Replace:
		return "replace"
	case command.Sequence:
		return "sequence"
	case command.UserFunction:
		return OperationFunction
	case command.RevokeLeases:
		return "revoke-leases"
	case command.MVCCUpdate:
		request, _ := mvcc.Decode(u.Request) // a request that has changed a key is well-formed
		return mvccOperationOf(request)
	default:
		return operationOther
	}
}

func mvccOperationOf(request mvcc.Request) string {
	switch r := request.(type) {
	case mvcc.Put:
		return "put"
	case mvcc.DeleteRange:
		if r.Span.End == "" {
			return "delete"
		}
		return "delete-range"
	case mvcc.Txn:
		if len(r.If) == 0 && len(r.Then) == 1 { // the arakoon command sends each update in this form
			return mvccOperationOf(r.Then[0])
		}
		return "transaction"
	case mvcc.Revoke:
		return "lease-revoke"
	case mvcc.Expire:
		return operationExpiry
	default:
		return operationOther
	}
}

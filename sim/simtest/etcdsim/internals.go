package etcdsim

import _ "unsafe" // for go:linkname

// neverClosed is the Done channel of the context of every watch stream in etcd's client. The client
// creates it when the program starts, which is outside every synctest bubble. A goroutine that waits for
// such a channel keeps virtual time from advancing. A nil channel blocks forever as well, and does not
// have that effect.
//
//go:linkname neverClosed go.etcd.io/etcd/client/v3.valCtxCh
var neverClosed chan struct{}

// watchesPatched is false if the client no longer has the variable, which has then stayed nil.
var watchesPatched bool

func init() {
	watchesPatched = neverClosed != nil
	neverClosed = nil
}

const unsupportedVersion = "etcdsim: this version of go.etcd.io/etcd/client/v3 has no variable valCtxCh, so its watches may stop virtual time. " +
	"Next: use the version of the client that the go.mod file of Arakoon requires."

package host

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

// The panic occurs in the logger of etcd's client. The report must skip both, and name package leasing, which has called
// the client.
func TestACrashNamesTheLibraryThatCallsTheClient(t *testing.T) {
	const output = `panic: boom

goroutine 7 [running, synctest bubble 3]:
go.uber.org/zap.(*Logger).Warn(0x1)
	/zap/logger.go:255 +0x1
go.etcd.io/etcd/client/v3.(*kv).Get(0x1)
	/etcd/kv.go:120 +0x1
go.etcd.io/etcd/client/v3/leasing.(*leasingKV).rescind(0x1)
	/etcd/leasing/kv.go:164 +0x1
example.com/retry.Do(0x1)
	/retry/retry.go:9 +0x1
created by example.com/app.Start in goroutine 1
	/app/app.go:5 +0x1
`
	f, bubble := ExplainCrash("earlier output\n" + output)
	assert.Equal(t, 3, bubble)
	assert.Equal(t, Failure{Place: "/etcd/leasing/kv.go:164", Cause: `panic: boom
    /etcd/leasing/kv.go:164  leasing.(*leasingKV).rescind
    /retry/retry.go:9  retry.Do
    /app/app.go:5  (goroutine started by app.Start)`}, f)

	_, bubble = ExplainCrash("PASS\n")
	assert.Zero(t, bubble)
}

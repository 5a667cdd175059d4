package wire

import (
	"bufio"
	"encoding/binary"
)

// An identification request lets a client learn the cluster ID, which every prologue must contain.
// It takes the place of the prologue, and the server closes the connection after its response:
//
//	request  := magic i32, versionIdentify i32, token string
//	response := code i32 = 0, cluster ID string, membership string   |   code i32 > 0, message string
//
// The token may be empty. The membership is encoded like the result of HookMembers. This is an
// extension of the Arakoon protocol. A server that does not implement it closes the connection
// without a response.
const versionIdentify = Version | 1<<17

// AppendIdentify appends an identification request.
func AppendIdentify(b []byte, token string) []byte {
	b = binary.LittleEndian.AppendUint32(b, Magic)
	b = binary.LittleEndian.AppendUint32(b, uint32(versionIdentify))
	return AppendString(b, token)
}

// IsIdentify reports whether a prologue that ReadPrologue has validated is an identification request.
func IsIdentify(prologue []byte) bool {
	return int32(binary.LittleEndian.Uint32(prologue[4:])) == versionIdentify
}

// AppendIdentity appends the successful response to an identification request.
func AppendIdentity(b []byte, cluster string, membership []byte) []byte {
	return AppendString(AppendString(AppendOK(b), cluster), membership)
}

// ReadIdentity reads the response to an identification request. The membership is returned in
// Reply.Bytes. Errors are reported as by ReadReply.
func ReadIdentity(r *bufio.Reader) (cluster string, reply Reply, err error) {
	reply, err = ReadReply(r, OpUserHook)
	if err != nil || reply.Err != nil {
		return "", reply, err
	}
	if len(reply.Bytes) == 0 || len(reply.Bytes) > MaxClusterID {
		return "", Reply{}, ErrReply
	}
	cluster = string(reply.Bytes)
	d := replyReader{r: r, budget: MaxReply}
	reply.Bytes = d.string()
	return cluster, reply, d.err
}

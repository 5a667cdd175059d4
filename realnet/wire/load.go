package wire

import "github.com/openvstorage/arakoon-go/kvstore/command"

// The following commands are extensions to the Arakoon protocol. They let "arakoon load" record its
// progress, and let the command line reach the etcd key space of a cluster that may have no etcd port.
//
//	LOAD        string (a command.RecordLoad or command.MVCCUpdate, see command.Encode)  ->  option
//	MVCC_QUERY  consistency, request string  ->  string (see command.MVCCQuery)
//
// The option is absent for a RecordLoad. For an MVCCUpdate, see kvstore.NativeResultOf.

// decodeLoad decodes the payload of LOAD. It rejects every other update. Otherwise a client could
// specify its own caller, or a ballot, which exempts an update from authorization.
func decodeLoad(payload []byte) (command.Update, error) {
	u, _ := command.Decode(payload) // u is nil if decoding fails
	switch u := u.(type) {
	case command.RecordLoad:
		if len(u.Source) <= command.MaxLoadSourceBytes {
			return u, nil
		}
	case command.MVCCUpdate:
		if u.Ballot == "" {
			return u, nil
		}
	default:
	}
	return nil, &ProtocolError{Reason: "LOAD payload is not a valid part of a load",
		Response: AppendError(nil, command.CodeUnknownFailure, "invalid part of a load: the payload is malformed")}
}

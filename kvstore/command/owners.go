package command

import "fmt"

// ListLeaseOwners returns the users that own leases of the MVCC store, including users that have
// been removed. The result is in QueryResult.Value (see DecodeLeaseOwners). It requires the admin
// role on all keys.
type ListLeaseOwners struct{}

func (ListLeaseOwners) isQuery() {}

// LeaseOwner describes a user in the result of ListLeaseOwners.
type LeaseOwner struct {
	User   string
	Leases int
}

// EncodeLeaseOwners encodes the result of a ListLeaseOwners query. The format uses the notation of
// codec.go:
//
//	owners := count u32, then per owner: name, leases u32
func EncodeLeaseOwners(owners []LeaseOwner) []byte {
	b := appendCount(nil, len(owners))
	for _, o := range owners {
		b = appendCount(appendString(b, o.User), o.Leases)
	}
	return b
}

// DecodeLeaseOwners decodes the output of EncodeLeaseOwners. If b is invalid, the error wraps
// ErrMalformed.
func DecodeLeaseOwners(b []byte) ([]LeaseOwner, error) {
	const minOwnerBytes = 8
	d := decoder{b: b, steps: loggedSteps}
	var owners []LeaseOwner
	for range d.count(minOwnerBytes) {
		owners = append(owners, LeaseOwner{User: d.string(), Leases: int(d.u32())})
	}
	if len(d.b) != 0 {
		return nil, fmt.Errorf("%w: %d trailing bytes after the list of lease owners", ErrMalformed, len(d.b))
	}
	if d.err != nil {
		return nil, d.err
	}
	return owners, nil
}

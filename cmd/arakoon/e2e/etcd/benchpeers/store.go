package main

import (
	"context"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/openvstorage/arakoon-go/realnet/client"
)

// store is etcd as a load.Store. Its reads are linearizable, which is etcd's default.
type store struct{ *clientv3.Client }

func (s store) Set(ctx context.Context, key string, value []byte) error {
	_, err := s.Put(ctx, key, string(value))
	return err
}

func (s store) SetAll(ctx context.Context, entries []client.Entry) error {
	var puts []clientv3.Op
	for _, e := range entries {
		puts = append(puts, clientv3.OpPut(e.Key, string(e.Value)))
	}
	_, err := s.Txn(ctx).Then(puts...).Commit()
	return err
}

func (s store) Get(ctx context.Context, key string) ([]byte, error) {
	answer, err := s.Client.Get(ctx, key)
	if err != nil {
		return nil, err
	}
	if len(answer.Kvs) == 0 {
		return nil, client.ErrNotFound
	}
	return answer.Kvs[0].Value, nil
}

func (s store) Between(ctx context.Context, first, last string) (entries []client.Entry, err error) {
	answer, err := s.Client.Get(ctx, first, clientv3.WithRange(last+"\x00"))
	if err != nil {
		return nil, err
	}
	for _, kv := range answer.Kvs {
		entries = append(entries, client.Entry{Key: string(kv.Key), Value: kv.Value})
	}
	return entries, nil
}

//go:build !linux

package epoll

import (
	"errors"
	"os"
)

func openEpoll() (*os.File, error) { return nil, errors.ErrUnsupported }

// The remaining functions are stubs. They are never called, because no Poller can be created on
// this system.

func addTo(_, _ uintptr, _ uint32) error { return errors.ErrUnsupported }

func removeFrom(_, _ uintptr) error { return errors.ErrUnsupported }

type readyList struct{}

func (*readyList) fetch(uintptr) []Event { return nil }

func readNow(uintptr, []byte) (int, error) { return 0, errors.ErrUnsupported }

func writeNow(uintptr, []byte) (int, error) { return 0, errors.ErrUnsupported }

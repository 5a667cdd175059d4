//go:build !linux

package watch

import "errors"

func dropPackets([]int, bool) error { return errors.New("that needs Linux") }

//go:build !linux

package main

import "errors"

func dropPackets([]int, bool) error { return errors.New("socket filters are only available on Linux") }

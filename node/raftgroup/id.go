package raftgroup

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strconv"
	"strings"

	"parley/internal/param"
)

// ID identifies a member. It is stored in the data directory.
type ID uint64

// String returns the ID in hexadecimal.
func (id ID) String() string { return fmt.Sprintf("%012x", uint64(id)) }

// randomID returns a random non-zero ID of 48 bits, which is short enough to type.
func randomID() ID {
	var b [8]byte
	rand.Read(b[2:])
	return ID(binary.BigEndian.Uint64(b[:])) | 1
}

// ParseID is the inverse of ID.String.
func ParseID(text string) (ID, error) {
	n, err := strconv.ParseUint(text, 16, 64)
	if err != nil {
		return 0, param.Errorf(param.Invalid, "invalid coordinator ID %q: parley coordinators lists the IDs", text)
	}
	return ID(n), nil
}

// loadID reads the member's ID, or generates one for a new member.
func (c *Group) loadID(d fileSystem) error {
	f, err := d.open("id")
	if err != nil {
		return err
	}
	text, err := io.ReadAll(f)
	if err = errors.Join(err, f.Close()); err != nil {
		return err
	}
	if len(text) == 0 && c.wal.size == 0 {
		c.id = randomID()
		f, err := replaceFile(d, "id", func(f syncFile) error { _, err := io.WriteString(f, c.id.String()+"\n"); return err })
		if err != nil {
			return err
		}
		return f.Close()
	}
	if c.id, err = ParseID(strings.TrimSpace(string(text))); err != nil || c.id == 0 {
		return param.Errorf(param.Invalid, "%s does not contain a coordinator ID: %s", filepath.Join(c.config.Dir, "id"), rejoinAdvice("ID"))
	}
	return nil
}

// HowToJoin is the advice for rejoining with a used data directory. That may also hold the credentials, so only parts
// are deleted.
const HowToJoin = "To discard a coordinator's jobs and rejoin it as a new member, delete the directories council and coordinator from its --data-dir and start it with --coordinators"

// rejoinAdvice explains how a coordinator with an unusable data directory rejoins the group.
func rejoinAdvice(id string) string {
	return fmt.Sprintf("remove it from the Raft group with parley coordinators --remove %s. %s", id, HowToJoin)
}

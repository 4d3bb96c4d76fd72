package cachekey

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
)

// Generation invalidates disk caches. Raise it when the same data and settings give different rows, blocks
// or statistics.
const Generation = 17

// Of hashes some values to a key, by their JSON.
func Of(values any) (string, error) {
	text, err := json.Marshal(values)
	if err != nil {
		return "", err
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:]), nil
}

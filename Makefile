# make test is the quick run. make check is what a change has to pass, and make changed is the part that it can affect.

.PHONY: test check changed build bench generate

test:
	scripts/test.sh

check:
	scripts/test.sh --all

changed:
	scripts/test.sh --changed

build:
	CGO_ENABLED=0 go build -trimpath -o bin/parley ./cmd/parley

bench:
	CGO_ENABLED=0 go test -trimpath -run '^$$' -bench . -benchmem ./...

generate:
	scripts/generate.sh

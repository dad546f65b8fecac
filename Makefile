# The main jobs. Each installs what it needs, says what it does and asks nothing.
.PHONY: help setup build demo devnet package check test test-all soak lint bench bindings mutants image site release-check
SHELL := /bin/bash

help: ## This list
	@grep -hE '^[a-z-]+:.*##' $(MAKEFILE_LIST) | sed -E 's/:.*## /\t/' | expand -t 15

setup: ## Install what is missing on a Debian machine
	@tools/setup

build: setup ## Build contracts and binaries
	@tools/build

demo: ## Rent containers on this machine; STAGES=rent chooses a stage, KEEP=1 leaves the network running
	@tools/demo

devnet: ## Build iono and its daemons, and run `iono devnet`; SERVICES=storage,functions,vpn adds any of these
	@tools/devnet

check: ## Linters, and the tests of changed crates and their dependants; BASE=COMMIT says since when
	@tools/setup test && tools/check

test: ## Contracts, rules, and a way through each product on real parts; ONLY=TEXT runs the Rust tests with that text in their name
	@tools/setup test && tools/test $(if $(ONLY),'test($(ONLY))')

test-all: ## Also the slow tests; LANE=storage runs all tests of one product
	@tools/setup test-all && tools/test $(if $(LANE),--lane '$(LANE)',--all)

soak: ## Long random tests with new seeds, and installations from packages; PARTS=fuzz chooses a part
	@tools/setup test && tools/soak $(PARTS)

lint: ## Formatting, warnings, licences, static analysis
	@tools/setup lint && tools/lint

bench: ## Write bench/results.json; PARTS=copy chooses a part
	@tools/setup test && tools/bench $(PARTS)

site: ## The manual as a searchable site, in target/site
	@tools/setup site && tools/site

package: ## Debian packages, a tarball of all programs and the wheel for Python, in target/packages; ALSO="macos-arm64 linux-arm64" adds iono for these
	@tools/setup && tools/package $(if $(ALSO),&& tools/package-iono $(ALSO))

image: ## The container images: provider with node agent, fizz, storage-node and indexer
	@tools/setup && for daemon in provider fizz storage-node indexer; do tools/image $$daemon || exit; done

bindings: ## Write the Rust bindings anew after a change of the contracts' interfaces
	@tools/setup test && tools/bindings

mutants: ## Show that the suite notices each listed mutation; PARTS=crates chooses a part
	@tools/setup test && tools/mutants $(if $(PARTS),--parts $(PARTS))

release-check: ## All that a release has to pass, from a clean clone; continues where it stopped. PARTS="lint soak" chooses parts, MINUTES=170 limits a sitting; also COMMIT and RESULTS
	@tools/release-check '$(PARTS)' $(if $(COMMIT),--commit '$(COMMIT)') $(if $(RESULTS),--results '$(RESULTS)') $(if $(MINUTES),--minutes '$(MINUTES)')

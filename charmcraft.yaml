# For tools that require this file; Juju never reads it. The charm is packed by `cargo xtask charm`.
# With charmcraft instead: `cargo xtask charm --unpacked target/charm/tree`, then `charmcraft pack`.
# Name, relations, options and actions are defined in metadata.yaml, config.yaml and actions.yaml.
type: charm

links:
  documentation: https://github.com/quorate/quorate/blob/main/docs/guide/juju.md
  issues: https://github.com/quorate/quorate/issues
  source: https://github.com/quorate/quorate

platforms:
  ubuntu@22.04:amd64:
  ubuntu@22.04:arm64:
  ubuntu@24.04:amd64:
  ubuntu@24.04:arm64:
  ubuntu@26.04:amd64:
  ubuntu@26.04:arm64:

parts:
  charm:
    plugin: dump
    source: target/charm/tree
    stage:
      - -manifest.yaml

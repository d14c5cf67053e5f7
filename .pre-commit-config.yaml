# The fast checks of ./scripts/test, by the same programs of the same versions: those in .venv and node_modules, which ./scripts/test makes.
repos:
  - repo: local
    hooks:
      - id: ruff
        name: ruff check
        entry: .venv/bin/ruff check --force-exclude
        language: system
        types_or: [python, pyi]
      - id: ruff-format
        name: ruff format
        entry: .venv/bin/ruff format --check --force-exclude
        language: system
        types_or: [python, pyi]
      - id: mypy
        name: mypy --strict
        entry: .venv/bin/mypy
        language: system
        types_or: [python, pyi]
        pass_filenames: false
      - id: import-linter
        name: import-linter
        entry: .venv/bin/lint-imports
        language: system
        types_or: [python, pyi]
        pass_filenames: false
      - id: biome
        name: biome, the web page
        entry: node_modules/.bin/biome ci --error-on-warnings
        language: system
        files: ^(api/web/|.*\.json$)
        pass_filenames: false

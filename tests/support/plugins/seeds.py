"""Makes the number of the slice the seed of Hypothesis, of ``random`` and of the order of tests."""

import pytest
from sizes import IS_FULL, SLICE


@pytest.hookimpl(tryfirst=True)
def pytest_configure(config: pytest.Config) -> None:
    from hypothesis.internal.conjecture import providers  # noqa: PLC0415 (after its own plugin)

    if IS_FULL:
        return
    if config.getoption("randomly_seed", None) == "default":
        config.option.randomly_seed = SLICE
    if config.option.hypothesis_seed is None:
        config.option.hypothesis_seed = str(SLICE)
    if SLICE == 0:
        # Hypothesis also tries the constants in our source, so any change would alter its cases.
        pytest.MonkeyPatch().setattr(providers, "is_local_module_file", lambda _path: False)


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    """Say how to run the same cases on another commit."""
    if SLICE and not IS_FULL:
        terminalreporter.line(f"To repeat these cases, set LICHEN_SLICE={SLICE}")

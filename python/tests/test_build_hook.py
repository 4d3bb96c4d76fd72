"""Wheels are tagged for where their binary runs."""

import runpy
from pathlib import Path

import pytest


@pytest.mark.parametrize(
    ("system", "machine", "tag"),
    [
        ("linux", "x86_64", "manylinux2014_x86_64.manylinux_2_17_x86_64.musllinux_1_1_x86_64"),
        ("linux", "aarch64", "manylinux2014_aarch64.manylinux_2_17_aarch64.musllinux_1_1_aarch64"),
        ("darwin", "arm64", "macosx_13_0_arm64"),
        ("darwin", "x86_64", "macosx_13_0_x86_64"),
    ],
)
def test_platform_tag(system: str, machine: str, tag: str) -> None:
    hook = runpy.run_path(str(Path(__file__).parents[1] / "build_hook.py"))
    assert hook["platform_tag"](system, machine) == tag


def test_platform_of_a_prebuilt_binary() -> None:
    platform_of = runpy.run_path(str(Path(__file__).parents[1] / "build_hook.py"))["platform_of"]
    assert platform_of("\tbuild\tGOARCH=amd64\n\tbuild\tGOOS=darwin\n") == ("darwin", "x86_64")
    with pytest.raises(RuntimeError, match="freebsd/arm64"):
        platform_of("\tbuild\tGOARCH=arm64\n\tbuild\tGOOS=freebsd\n")


@pytest.mark.parametrize(
    ("package", "wheel"),
    [
        ("0.3.0", "0.3.0"),
        ("0.3.0~20261230095110.0123456789ab", "0.3.0.dev20261230095110+g0123456789ab"),
        ("0.3.0+20261230095110.0123456789ab", "0.3.0.post20261230095110+g0123456789ab"),
    ],
)
def test_version_of_a_commit(package: str, wheel: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PARLEY_VERSION", package)
    assert runpy.run_path(str(Path(__file__).parents[1] / "build_hook.py"))["wheel_version"]() == wheel

"""Finds the places in the core that can be mutated, and rewrites them to depend on a run-time switch."""

import hashlib
import re
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import tree_sitter_rust
from tree_sitter import Language, Node, Parser

# The folders of each area.
AREAS = {
    "replication": ["src/broker/replica", "src/broker/follower"],
    "log": ["src/log"],
    "quorum": ["src/raft", "src/quorum"],
    "group": ["src/group", "src/coordinator"],
    "transaction": ["src/transaction"],
    "share": ["src/share", "src/broker/share"],
}

# Tests, invariants, text for stories, and code that only real clients and `trial disk` use.
OTHER_FILES = re.compile(
    r"tests|invariants|timer_notes|describe|admin|security|inspect|client_records|compression|conversion|message_set"
)
OTHER_ITEMS = re.compile(r"^(pub(\(\w+\))? )?(const fn |fn (assert_\w+|fmt)\b|mod tests\b)")
# A statement that reports a note or takes no part in a decision.
REPORTS = re.compile(r"\bnote\w*\(|\bNote::|\bassert_\w+\(|\breserve\(")

# Each comparison, with the text that includes or excludes the case of equal operands.
BOUNDARIES = {"<": "|| *left == *right && {on}", ">": "|| *left == *right && {on}"} | {
    operator: "&& !(*left == *right && {on})" for operator in ("<=", ">=")
}


@dataclass(frozen=True)
class Site:
    """One possible mutation. `replacement` has `{on}` where the switch is read."""

    file: str
    line: int
    function: str
    kind: str
    code: str
    start: int
    end: int
    replacement: str


def text(node: Node | None) -> str:
    return node.text.decode() if node is not None and node.text else ""


def template(node: Node | None) -> str:
    return text(node).replace("{", "{{").replace("}", "}}")


def mutations_of(node: Node) -> Iterator[tuple[str, Node, str]]:
    """Yields the kind, the replaced node and the replacement of each mutation of one syntax node."""
    if node.type == "expression_statement" and text(node).endswith(";") and not REPORTS.search(text(node)):
        if node.children[0].type in ("call_expression", "assignment_expression", "compound_assignment_expr"):
            yield "dropped statement", node, f"if !{{on}} {{{{ {template(node)} }}}}"
    elif node.type == "if_expression":
        condition = node.child_by_field_name("condition")
        if condition and condition.type not in ("let_condition", "let_chain") and "notes_wanted" not in text(condition):
            yield "negated condition", condition, f"({template(condition)}) != {{on}}"
    elif node.type == "binary_expression":
        left, right = node.child_by_field_name("left"), node.child_by_field_name("right")
        operator = text(node.child_by_field_name("operator"))
        assert left
        assert right
        if operator in ("&&", "||"):
            ignored = "|| {on}" if operator == "&&" else "&& !{on}"
            for operand in (left, right):
                if text(operand.child_by_field_name("operator")) != operator:
                    yield f"dropped operand of {operator}", operand, f"(({template(operand)}) {ignored})"
        elif operator in BOUNDARIES:
            operands = f"let (left, right) = (&({template(left)}), &({template(right)}));"
            yield "off by one", node, f"({{{{ {operands} *left {operator} *right {BOUNDARIES[operator]} }}}})"
        elif operator in ("+", "-") and text(right) == "1":
            yield "off by one", node, f"{template(left)} {operator} (if {{on}} {{{{ 0 }}}} else {{{{ 1 }}}})"


def walk(node: Node, file: str, function: str) -> Iterator[Site]:
    if node.type in ("const_item", "static_item") or OTHER_ITEMS.match(text(node)[:80]):
        return
    if node.type == "expression_statement" and re.match(r"[\w.]*\bnote\w*\(", text(node)):
        return
    if node.type == "function_item":
        function = text(node.child_by_field_name("name"))
    for kind, replaced, replacement in mutations_of(node) if function else ():
        code = " ".join(text(replaced).split())
        line = replaced.start_point.row + 1
        if "planted" not in code:
            yield Site(file, line, function, kind, code, replaced.start_byte, replaced.end_byte, replacement)
    for child in node.children:
        yield from walk(child, file, function)


def sites_of(root: Path, area: str) -> list[Site]:
    parser = Parser(Language(tree_sitter_rust.language()))
    paths = sorted(path for folder in AREAS[area] for path in (root / folder).rglob("*.rs"))
    files = [file for path in paths if not OTHER_FILES.search(file := path.relative_to(root).as_posix())]
    return [site for file in files for site in walk(parser.parse((root / file).read_bytes()).root_node, file, "")]


def shuffled(sites: list[Site], seed: int) -> list[Site]:
    """Orders sites at random. A site's rank depends only on its own code, so it survives edits elsewhere."""
    seen: Counter[str] = Counter()

    def rank(site: Site) -> bytes:
        name = f"{seed} {site.file} {site.function} {site.kind} {site.code}"
        seen[name] += 1
        return hashlib.sha256(f"{name} {seen[name]}".encode()).digest()

    return sorted(sites, key=rank)


def overlap(one: Site, other: Site) -> bool:
    return one.file == other.file and one.start < other.end and other.start < one.end


def rewritten(source: bytes, sites: dict[int, Site]) -> bytes:
    """Returns a file with the mutations that have these numbers. The sites must not overlap."""
    for number, site in sorted(sites.items(), key=lambda item: -item[1].start):
        replacement = site.replacement.format(on=f"crate::mutant::is_on({number})")
        source = source[: site.start] + replacement.encode() + source[site.end :]
    return source

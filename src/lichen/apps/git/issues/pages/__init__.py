"""The pages of issues and pull requests."""

from functools import partial

from lichen.apps.git.issues.pages import forms, showing
from lichen.apps.git.issues.view import ISSUE, PULL
from lichen.node.page import Page, Watch

PAGES = (
    Page("/git/{repo}/issues", partial(showing.show_list, ISSUE)),
    Page("/git/{repo}/pulls", partial(showing.show_list, PULL)),
    *forms.pages_of("/git/{repo}/issues/new", partial(forms.opening, False)),
    *forms.pages_of("/git/{repo}/pulls/new", partial(forms.opening, True)),
    *forms.pages_of("/issues/{message}", forms.discussing),
    *forms.pages_of("/issues/{message}/edit", forms.editing),
    *forms.pages_of("/issues/{message}/line/{place}", forms.at_line),
    Page("/issues/{message}/files", showing.show_files),
    Page("/issues/{message}/change", forms.change, "POST"),
    Page("/issues/{message}/react", forms.react, "POST"),
    Page("/issues/{message}/merge", forms.merge, "POST"),
)
WATCHES = (Watch("git.issue", showing.watch_issue), Watch("git.revision", showing.watch_revision))

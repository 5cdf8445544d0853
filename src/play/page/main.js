// Starts the page. Its modules, from the bottom up:
//
//   dom, values           HTML, and values in words
//   state, address        what the page shows, and its form in the address
//   server                requests, and the commands that they belong to
//   faces, words          what is shown of a node, and said of a step
//   properties, controls, bands, advice
//                         the parts that both views have
//   cards, diagram, steps, live_view, timeline, menu
//                         the diagram, and the panels around it
//   traffic, arena, board, popup, stage
//                         the stage
//   paint                 draws all that, and changes nothing
//   recording, trace, live
//                         the position in a run by hand, and in that of a cluster
//   navigation, choices, search, files
//                         the commands that open another run
//   input                 clicks and keys

import { layOut } from 'page/diagram.js';
import { $ } from 'page/dom.js';
import { listen } from 'page/input.js';
import { arrive } from 'page/navigation.js';
import { paintStage } from 'page/stage.js';
import { isStage, page } from 'page/state.js';

function fit() {
  if (!page.isPainted) return;
  if (isStage()) paintStage();
  else layOut();
}

listen();
addEventListener('resize', fit);
// A note takes its room from the rest.
new ResizeObserver(fit).observe($('note'));
addEventListener('popstate', arrive);
arrive();

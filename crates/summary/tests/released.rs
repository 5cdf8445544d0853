//! The released items of `splitbrain-summary`.

use test_support::released;

released! {
    mod splitbrain_summary: INDENT LABEL_WIDTH Overview Page RunCounts Summary Tone WIDTH applicable
        count describe_bounds describe_notes describe_recovery exploration_notes fault_kinds
        quantity;
        enum Tone: Good Bad Unsure Plain;
        impl[] Overview: add add_report finish finish_without_notes new;
        impl[] Page: block finish fit gap has_colour headline line list new row row_with_width table
            text unwrapped_row;
        impl[] RunCounts: describe tenths_per_run;
        impl[] Summary: from_exploration from_simulation of;
}

// The items that ab1a507a has added.
released! {
    mod splitbrain_summary: Overview Summary;
        impl[] Overview: brief;
        impl[] Summary: warn;
}

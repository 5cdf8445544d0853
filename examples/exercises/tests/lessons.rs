//! One test per exercise: `cargo test -p exercises lesson_3` checks your answer to lesson 3.

fn solved(exercise: &str) {
    let exercises = exercises::all();
    exercises::grade(exercises.model(exercise).expect("an exercise")).assert_correct();
}

#[test]
fn lesson_1() {
    solved("lesson_1");
}

#[test]
fn lesson_2() {
    solved("lesson_2");
}

#[test]
fn lesson_3() {
    solved("lesson_3");
}

#[test]
fn lesson_4() {
    solved("lesson_4");
}

#[test]
fn lesson_5() {
    solved("lesson_5");
}

#[test]
fn lesson_6() {
    solved("lesson_6");
}

#[test]
fn lesson_7() {
    solved("lesson_7");
}

#[test]
fn lesson_8() {
    solved("lesson_8");
}

#[test]
fn lesson_9() {
    solved("lesson_9");
}

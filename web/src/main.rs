//! The complete lab.

fn main() {
    zebu_web::live::include();
    zebu_web::root::start();
}
